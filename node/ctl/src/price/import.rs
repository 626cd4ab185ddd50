//! `ctl price import`: has a node import a price map.

use std::path::Path;

use anyhow::{bail, ensure};
use clap::Args;
use only1mcp_client::price_map::{change_cells, counts_text, skipped_text};
use only1mcp_domain::model::Glob;
use only1mcp_proto::admin as pb;
use pb::import_prices_request::Source;
use serde_json::json;
use tokio::sync::watch;

use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::parse;

pub(crate) const EXAMPLE: &str = "Examples:
  Show what LiteLLM's public map would change:
    only1mcp ctl price import --tenant system --dry-run
  Import one provider's models for all tenants, now and every day:
    only1mcp ctl price import --tenant system --only 'anthropic/*'
  Without access to the internet:
    only1mcp ctl price import model_prices_and_context_window.json --tenant system

A metering names a model as the map does: --model azure_ai/big for \"azure_ai/big\", --model openai/big for \"big\" of openai.
A price that somebody set outranks an imported one. Prices that are not understood, or that depend on the hour, are listed as
skipped and never guessed. Models that have the same price already are left alone, so the import can be repeated.";

/// The number of changes, and of skipped prices, that a table lists. JSON has them all.
const LISTED_MAX: usize = 20;

#[derive(Args, Debug)]
pub(crate) struct ImportArgs {
    /// A file with a JSON object of models, or a URL that the node downloads. By default, LiteLLM's public map.
    #[arg(value_name = "FILE|URL")]
    file: Option<String>,
    /// Only models whose name in the map matches, such as azure/* or gpt-*. The provider is an optional prefix.
    #[arg(long, value_name = "GLOB", value_parser = glob)]
    only: Option<String>,
    /// When the prices begin to apply: a time, such as 2027-01-01, or a duration from now, such as 30d; now by default.
    #[arg(long, value_parser = parse::future_time)]
    valid_from: Option<u64>,
    /// How often a schedule repeats the import from its URL; daily by default. `ctl delete schedule ID` ends that.
    #[arg(long, conflicts_with = "dry_run", value_parser = ["daily", "weekly", "never"])]
    refresh: Option<String>,
    /// Confirm the prices that are far from any known one. Without it, those models keep the price that they have.
    #[arg(long)]
    allow_unusual_price: bool,
    /// Only show what would change.
    #[arg(long)]
    dry_run: bool,
    /// List every change, and everything that is skipped.
    #[arg(long)]
    skipped: bool,
    #[arg(long, default_value = "")]
    tenant: String,
}

fn glob(text: &str) -> Result<String, String> {
    Glob::new(text).map(|_| text.to_owned()).map_err(|error| error.to_string())
}

pub(crate) async fn run(session: &Session, args: ImportArgs) -> anyhow::Result<()> {
    let source = match &args.file {
        Some(url) if url.contains("://") => Some(Source::Url(url.clone())),
        Some(file) => Some(Source::Map(only1mcp_text::read_large_file(Path::new(file))?.to_string())),
        None => None,
    };
    let request = pb::ImportPricesRequest {
        tenant: args.tenant.clone(),
        source,
        only: args.only.clone().unwrap_or_default(),
        models: Vec::new(),
        valid_from_ms: args.valid_from,
        dry_run: args.dry_run,
        refresh: args.refresh.clone().unwrap_or_default(),
        allow_unusual_price: args.allow_unusual_price,
    };
    let result = Box::pin(send(session, request)).await?;
    report(session, &args, &result)?;
    crate::output::warn(&result.warnings);
    let advice = match result.refused.iter().any(|one| one.code == "PRICE_UNUSUAL") {
        true => ": check them, and confirm with --allow-unusual-price (PRICE_UNUSUAL)",
        false => "",
    };
    ensure!(result.refused.is_empty(), "{} of the prices could not be set{advice}", result.refused.len());
    Ok(())
}

/// Returns the last message.
async fn send(
    session: &Session,
    request: pb::ImportPricesRequest,
) -> anyhow::Result<pb::ImportPricesResponse> {
    let (sender, latest) = watch::channel(String::new());
    let receive = async {
        let mut parts = session.call(crate::audit::without_deadline(request)).await?;
        while let Some(part) = parts.message().await? {
            if part.done {
                return Ok(part);
            }
            sender.send_replace(format!("{} of {} models written", part.written, part.to_write));
        }
        bail!("the answer ended early")
    };
    let progress = || Some(latest.borrow().clone()).filter(|text| !text.is_empty());
    let result =
        showing_progress(|| progress().unwrap_or_else(|| "reading the map".to_owned()), receive).await;
    if let Some(progress) = progress().filter(|_| result.is_err()) {
        eprintln!("stopped with {progress}; stored prices are kept: run the command again to continue");
    }
    result
}

fn report(session: &Session, args: &ImportArgs, result: &pb::ImportPricesResponse) -> anyhow::Result<()> {
    let changes = result.changes.iter().map(|change| {
        let [model, from, _, before, imported] = change_cells(change);
        let kept = change.before.as_ref().filter(|_| change.is_kept).map(|price| &price.id);
        json!({"model": model, "from": from, "before": before, "imported": imported, "kept": kept})
    });
    let skipped = result
        .skipped
        .iter()
        .map(|one| json!({"model": one.model, "field": one.field, "reason": one.reason}));
    let failed = result
        .refused
        .iter()
        .map(|one| json!({"price": one.price, "code": one.code, "message": one.message}));
    let record = json!({
        "new": result.added,
        "changed": result.changed,
        "unchanged": result.unchanged,
        "kept": result.kept,
        "dry_run": args.dry_run,
        "changes": changes.collect::<Vec<_>>(),
        "skipped": skipped.collect::<Vec<_>>(),
        "failed": failed.collect::<Vec<_>>(),
        "schedules": result.schedules,
        "warnings": result.warnings,
    });
    let listed = |lines: Vec<String>| {
        let shown = if args.skipped { lines.len() } else { LISTED_MAX };
        let more = (lines.len() > shown)
            .then(|| format!("and {} more: --skipped lists them all", lines.len() - shown));
        lines.into_iter().take(shown).chain(more).map(|line| format!("  {line}"))
    };
    let mut lines = vec![counts_text(result, args.dry_run)];
    lines.extend(listed(result.changes.iter().map(change_line).collect()));
    if !result.skipped.is_empty() {
        lines.push(format!("{} skipped:", result.skipped.len()));
        lines.extend(listed(result.skipped.iter().map(skipped_text).collect()));
    }
    let is_empty =
        result.added + result.changed + result.unchanged + result.kept == 0 && result.skipped.is_empty();
    lines.extend(
        args.only
            .iter()
            .filter(|_| is_empty)
            .map(|only| format!("nothing in the file matches --only '{only}'")),
    );
    lines.extend(
        result.refused.iter().map(|one| format!("refused {}: {} ({})", one.price, one.message, one.code)),
    );
    lines.extend(result.schedules.iter().map(|id| format!("the schedule {id} keeps these prices current")));
    session.printer.done(&lines.join("\n"), &record)
}

fn change_line(change: &pb::PriceChange) -> String {
    let [model, from, effect, before, imported] = change_cells(change);
    match change.is_kept {
        true => format!("{model} {effect}: {before}, instead of {imported}"),
        false => format!("{model} {effect} on {from}: from {before} to {imported}"),
    }
}
