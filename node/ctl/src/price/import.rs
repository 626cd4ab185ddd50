//! `ctl price import`: stores a price for each model of a price map. Prices that are the same already are left alone,
//! so the import can be repeated, after a failure or with next month's file.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{IsTerminal as _, Write as _};
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;
use futures_util::StreamExt as _;
use only1mcp_client::price_map::{self as map, FileName, PriceMap, Skipped};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Glob;
use only1mcp_domain::price::{Meter, PriceEntry};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::price::Subject;
use serde_json::json;
use tonic::Status;

use super::command::{all, prices_text};
use crate::client::session::Session;
use crate::{error, parse};

pub(crate) const EXAMPLE: &str = "Examples:
  Show what a file would change:
    only1mcp ctl price import model_prices.json --tenant system --dry-run
  Import one provider's models for all tenants:
    only1mcp ctl price import model_prices.json --tenant system --only 'anthropic/*'

A metering names a model as the file does: --model azure_ai/big for \"azure_ai/big\", --model openai/big for \"big\" of openai.

Numbers are read exactly as they are written. Without a price of its own, reasoning costs as much as output. Prices that are
not understood, or that depend on the hour, are listed as skipped and never guessed. Rates for long input, service tiers, speed
and geography become variants. Models that have the same price already are left alone, so the import can be repeated.";

/// The number of writes at one time.
const AT_ONCE: usize = 8;
/// The number of skipped models and prices that a table lists. JSON has them all.
const LISTED_MAX: usize = 20;

#[derive(Args, Debug)]
pub(crate) struct ImportArgs {
    /// File with a JSON object of models.
    file: PathBuf,
    /// Only models whose name in the file matches, such as azure/* or gpt-*. The provider is an optional prefix.
    #[arg(long, value_name = "GLOB", value_parser = glob)]
    only: Option<Glob>,
    /// When the prices begin to apply: a time, such as 2027-01-01, or a duration from now, such as 30d; now by default.
    #[arg(long, value_parser = parse::future_time)]
    valid_from: Option<u64>,
    /// Only show what would change.
    #[arg(long)]
    dry_run: bool,
    /// List everything that is skipped.
    #[arg(long)]
    skipped: bool,
    #[arg(long, default_value = "")]
    tenant: String,
}

fn glob(text: &str) -> Result<Glob, String> {
    Glob::new(text).map_err(|error| error.to_string())
}

/// How a price of the file differs from the stored one.
enum Change {
    New,
    /// Holds the revision of the stored price.
    Changed(u64),
    Unchanged,
}

pub(crate) async fn run(session: &Session, args: ImportArgs) -> anyhow::Result<()> {
    let mut map = read(&args)?;
    if map.entries.iter().any(|one| one.entry.needs_models_level()) && !knows_variants(session).await? {
        map.keep_base_prices();
    }
    let known: BTreeMap<String, pb::PriceRecord> = all(session, &args.tenant)
        .await?
        .into_iter()
        .filter_map(|record| Some((id(&record)?, record)))
        .collect();
    let (mut counts, mut puts) = plan(&args, &map, &known);
    let mut failed = Vec::new();
    if !args.dry_run {
        // Only operators may read the feature level, so the first write that depends on it is sent alone.
        if let Some(first) = puts.iter().position(|put| put.price.as_ref().is_some_and(needs_models_level)) {
            failed = send(session, vec![puts.remove(first)]).await?;
        }
        if failed.pop_if(|(_, status)| status.message().contains("needs feature level")).is_some() {
            map.keep_base_prices();
            (counts, puts) = plan(&args, &map, &known);
        }
        failed.extend(send(session, puts).await?);
    }
    report(session, &args, &counts, &map, &failed)?;
    if failed.is_empty() { Ok(()) } else { bail!("{} could not be set", prices_text(failed.len())) }
}

/// An older node would drop variants, and report success.
async fn knows_variants(session: &Session) -> anyhow::Result<bool> {
    Ok(session.call(pb::GetSchemaRequest {}).await?.json_schema.contains("\"input_above\":"))
}

fn needs_models_level(price: &pb::Price) -> bool {
    !price.variants.is_empty()
        || (price.context_tokens, price.output_tokens_max) != (0, 0)
        || price.lines.iter().filter_map(|line| Meter::parse(&line.meter)).any(Meter::needs_models_level)
}

fn plan(
    args: &ImportArgs,
    map: &PriceMap,
    known: &BTreeMap<String, pb::PriceRecord>,
) -> (Counts, Vec<pb::PutPriceRequest>) {
    let mut counts = Counts::default();
    let mut puts = Vec::new();
    for price in wanted(args, map, known) {
        match change(&price, known.get(price.id.as_str())) {
            Change::Unchanged => counts.unchanged += 1,
            Change::New => {
                counts.new += 1;
                puts.push(request(price, 0));
            }
            Change::Changed(revision) => {
                counts.changed += 1;
                puts.push(request(price, revision));
            }
        }
    }
    (counts, puts)
}

fn read(args: &ImportArgs) -> anyhow::Result<PriceMap> {
    let text = only1mcp_text::read_large_file(&args.file)?;
    // Tenant and start are placeholders: the requests set both.
    let mut map = map::parse(&text, &TenantId::system(), TimestampMs(0))
        .with_context(|| format!("{} is not a price map", args.file.display()))?;
    if let Some(only) = &args.only {
        let named = |name: &FileName| only.matches(&name.model) || only.matches(&name.full());
        map.entries.retain(|one| named(&one.name));
        map.skipped.retain(|skipped| named(&skipped.name));
    }
    Ok(map)
}

fn id(record: &pb::PriceRecord) -> Option<String> {
    record.price.as_ref().map(|price| price.id.clone())
}

/// Returns the prices to store. Earlier versions put the provider in front of a model's full name in the file. A price
/// that is stored under such a name is kept up to date there, because meterings may refer to it.
fn wanted(args: &ImportArgs, map: &PriceMap, known: &BTreeMap<String, pb::PriceRecord>) -> Vec<pb::Price> {
    let mut all = Vec::new();
    for one in &map.entries {
        let price = price(args, &one.entry);
        let id = one.name.full();
        let subject = one
            .name
            .provider
            .clone()
            .map(|provider| Subject::Model(pb::ModelName { provider, model: one.name.model.clone() }));
        let stands = known.get(&id).and_then(|record| record.price.as_ref());
        let earlier =
            stands.is_some_and(|stands| stands.subject == subject) && !map.ids.contains(id.as_str());
        if !earlier || known.contains_key(&price.id) {
            all.push(price.clone());
        }
        if earlier {
            all.push(pb::Price { id, subject, ..price });
        }
    }
    all
}

fn price(args: &ImportArgs, entry: &PriceEntry) -> pb::Price {
    map::to_message(entry, &args.tenant, args.valid_from)
}

/// Compares a price with the stored one. Both write numbers the same way: in lowest terms, without an exponent.
fn change(wanted: &pb::Price, known: Option<&pb::PriceRecord>) -> Change {
    let Some(record) = known else { return Change::New };
    let same = record.price.as_ref().is_some_and(|known| {
        let moment = wanted.valid_from_ms.is_none() || wanted.valid_from_ms == known.valid_from_ms;
        moment
            && (&known.subject, &known.currency, &known.lines, &known.free)
                == (&wanted.subject, &wanted.currency, &wanted.lines, &wanted.free)
            && (&known.variants, known.context_tokens, known.output_tokens_max)
                == (&wanted.variants, wanted.context_tokens, wanted.output_tokens_max)
    });
    if same { Change::Unchanged } else { Change::Changed(record.revision) }
}

/// Builds the write of a price on the condition of the compared revision. A price that someone else has changed
/// meanwhile is reported, not overwritten.
fn request(price: pb::Price, if_revision: u64) -> pb::PutPriceRequest {
    let command_id = only1mcp_tls::host::HostEntropy.bytes::<16>().to_vec().into();
    let options = pb::WriteOptions { command_id, if_revision: Some(if_revision), wait: false };
    pb::PutPriceRequest { options: Some(options), price: Some(price), imported: true }
}

/// Sends all writes, and returns the prices that were refused and why. Errors: a failure that would affect every price.
async fn send(session: &Session, puts: Vec<pb::PutPriceRequest>) -> anyhow::Result<Vec<(String, Status)>> {
    let total = puts.len();
    let mut writes = futures_util::stream::iter(puts)
        .map(|request| async move {
            let id = request.price.as_ref().map(|price| price.id.clone()).unwrap_or_default();
            (id, session.send(request).await)
        })
        .buffered(AT_ONCE);
    let mut failed = Vec::new();
    let mut done = 0;
    while let Some((id, result)) = writes.next().await {
        done += 1;
        progress(done, total)?;
        match result {
            Ok(answer) => crate::output::warn(answer.result.iter().flat_map(|result| &result.warnings)),
            Err(status) if matches!(error::code(&status).as_str(), "INVALID" | "REVISION_MISMATCH") => {
                failed.push((id, status));
            }
            Err(status) => {
                eprintln!(
                    "stopped at {id}, price {done} of {total}; stored prices are kept: run the command again to \
                     continue"
                );
                return Err(status.into());
            }
        }
    }
    Ok(failed)
}

/// Shows the progress in a line that overwrites itself, on a terminal only.
fn progress(done: usize, total: usize) -> std::io::Result<()> {
    let mut out = std::io::stderr();
    if total == 1 || !out.is_terminal() {
        return Ok(());
    }
    let end = if done == total { "\n" } else { "" };
    write!(out, "\r{done} of {} written{end}", prices_text(total))?;
    out.flush()
}

#[derive(Default)]
struct Counts {
    new: usize,
    changed: usize,
    unchanged: usize,
}

fn report(
    session: &Session,
    args: &ImportArgs,
    counts: &Counts,
    map: &PriceMap,
    failed: &[(String, Status)],
) -> anyhow::Result<()> {
    let skipped = &map.skipped;
    let Counts { new, changed, unchanged } = counts;
    let skipped_json = |skipped: &Skipped| json!({"model": skipped.name.model, "field": skipped.field, "reason": skipped.reason.to_string()});
    let refused = |(id, status): &(String, Status)| json!({"price": id, "code": error::code(status), "message": status.message()});
    let record = json!({
        "new": new,
        "changed": changed,
        "unchanged": unchanged,
        "dry_run": args.dry_run,
        "skipped": skipped.iter().map(skipped_json).collect::<Vec<_>>(),
        "failed": failed.iter().map(refused).collect::<Vec<_>>(),
    });
    let would = if args.dry_run { " would be" } else { "" };
    let mut text =
        format!("{}{would} new, {changed}{would} changed, {unchanged} unchanged", prices_text(*new));
    if !skipped.is_empty() {
        text.push_str(&format!("\n{} skipped:", skipped.len()));
        let shown = if args.skipped { skipped.len() } else { LISTED_MAX };
        for skipped in most_important_first(map).into_iter().take(shown) {
            text.push_str(&format!("\n  {skipped}"));
        }
        if skipped.len() > shown {
            text.push_str(&format!("\n  and {} more: --skipped lists them all", skipped.len() - shown));
        }
    }
    if let Some(only) = args.only.as_ref().filter(|_| map.entries.is_empty() && skipped.is_empty()) {
        text.push_str(&format!("\nnothing in the file matches --only '{only}'"));
    }
    for (id, status) in failed {
        text.push_str(&format!("\nrefused {id}: {} ({})", status.message(), error::code(status)));
    }
    session.printer.done(&text, &record)
}

/// Returns what was skipped, prices of imported models first: calls of those may cost more than is charged.
fn most_important_first(map: &PriceMap) -> Vec<&Skipped> {
    let taken: BTreeSet<&FileName> = map.entries.iter().map(|one| &one.name).collect();
    let (priced, others): (Vec<_>, Vec<_>) =
        map.skipped.iter().partition(|skipped| taken.contains(&skipped.name));
    priced.into_iter().chain(others).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(valid_from: Option<u64>) -> ImportArgs {
        let file = PathBuf::new();
        ImportArgs { file, only: None, valid_from, dry_run: false, skipped: false, tenant: String::new() }
    }

    #[test]
    fn unchanged_price_is_not_written() {
        let text = r#"{"m": {"litellm_provider": "p", "input_cost_per_token": 2.50e-6}}"#;
        let map = map::parse(text, &TenantId::system(), TimestampMs(0)).unwrap();
        let wanted = price(&args(None), &map.entries[0].entry);
        assert_eq!((wanted.id.as_str(), wanted.lines[0].price.as_str()), ("p/m", "0.0000025"));
        assert!(matches!(change(&wanted, None), Change::New));
        let stored =
            pb::Price { tenant: "system".into(), valid_from_ms: Some(7), version: 3, ..wanted.clone() };
        let record = |price| pb::PriceRecord { price: Some(price), revision: 9 };
        assert!(matches!(change(&wanted, Some(&record(stored.clone()))), Change::Unchanged));
        let later = price(&args(Some(8)), &map.entries[0].entry);
        assert!(matches!(change(&later, Some(&record(stored.clone()))), Change::Changed(9)));
        let mut dearer = stored;
        dearer.lines[0].price = "1".into();
        assert!(matches!(change(&wanted, Some(&record(dearer))), Change::Changed(9)));
    }

    /// Returns the id of each price that an import writes, and the model it is for.
    fn written(file: &str, known: &[(&str, &str, &str)]) -> Vec<(String, String)> {
        let map = map::parse(file, &TenantId::system(), TimestampMs(0)).unwrap();
        let record = |(id, provider, model): &(&str, &str, &str)| {
            let name = pb::ModelName { provider: (*provider).to_owned(), model: (*model).to_owned() };
            let price = pb::Price {
                id: (*id).to_owned(),
                subject: Some(Subject::Model(name)),
                ..pb::Price::default()
            };
            ((*id).to_owned(), pb::PriceRecord { price: Some(price), revision: 1 })
        };
        let known = known.iter().map(record).collect();
        let of = |price: pb::Price| match price.subject {
            Some(Subject::Model(name)) => (price.id, name.model),
            other => panic!("{other:?}"),
        };
        wanted(&args(None), &map, &known).into_iter().map(of).collect()
    }

    #[test]
    fn price_under_an_earlier_name_stays_up_to_date() {
        let file = r#"{"p/m": {"litellm_provider": "p", "input_cost_per_token": 1}}"#;
        let pair = |id: &str, model: &str| (id.to_owned(), model.to_owned());
        assert_eq!(written(file, &[]), [pair("p/m", "m")]);
        let earlier = ("p/p/m", "p", "p/m");
        assert_eq!(written(file, &[earlier]), [pair("p/p/m", "p/m")]);
        let both = [pair("p/m", "m"), pair("p/p/m", "p/m")];
        assert_eq!(written(file, &[earlier, ("p/m", "p", "m")]), both);
        assert_eq!(
            written(file, &[("p/p/m", "other", "m")]),
            [pair("p/m", "m")],
            "the price of another model"
        );
        // The file has a model with that very name, whose price replaces the stored one.
        let two = r#"{"p/m": {"litellm_provider": "p", "input_cost_per_token": 1},
            "p/p/m": {"litellm_provider": "p", "input_cost_per_token": 2}}"#;
        assert_eq!(written(two, &[earlier]), both);
        let mut map = map::parse(two, &TenantId::system(), TimestampMs(0)).unwrap();
        map.entries.truncate(1);
        assert_eq!(map.ids.len(), 2, "also if only a part of the file is imported");
    }

    #[test]
    fn only_filter_matches_names_in_the_file() {
        let file = std::env::temp_dir().join(format!("only1mcp-prices-{}.json", std::process::id()));
        let map = r#"{
            "azure_ai/big": {"litellm_provider": "azure_ai", "input_cost_per_token": 1, "input_cost_per_pixel": 2},
            "small": {"litellm_provider": "maker", "input_cost_per_token": 1, "input_cost_per_image": 2},
            "free": {"litellm_provider": "maker"}
        }"#;
        std::fs::write(&file, map).unwrap();
        for (only, models, skipped) in [
            ("azure_ai/*", &["azure_ai/big"][..], &["azure_ai/big"][..]),
            ("small", &["small"], &["small"]),
            ("maker/*", &["small"], &["small", "free"]),
            ("azure_ai/azure_ai/big", &["azure_ai/big"], &["azure_ai/big"]),
            ("big", &[], &[]),
        ] {
            let args = ImportArgs { file: file.clone(), only: Some(glob(only).unwrap()), ..args(None) };
            let read = read(&args).unwrap();
            let found: Vec<_> = read.entries.iter().map(|one| one.name.model.as_str()).collect();
            let left_out: Vec<_> = read.skipped.iter().map(|skipped| skipped.name.model.as_str()).collect();
            assert_eq!((&found[..], &left_out[..]), (models, skipped), "{only}");
        }
        std::fs::remove_file(&file).unwrap();
    }
}
