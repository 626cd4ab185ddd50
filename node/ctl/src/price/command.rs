//! The subcommands of `ctl price`, and those for price entries.

use anyhow::Context as _;
use clap::{ArgGroup, Args, Subcommand};
use only1mcp_proto::admin as pb;
use pb::price::Subject;
use serde_json::{Value, json};
use tonic::Code;

use super::import::ImportArgs;
use super::text::{Line, line, line_json, line_text, meter, unit_of_price, units};
use super::{discount, import, metering, rate, variant};
use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::parse;
use crate::record::{DeleteArgs, RecordArgs};

const EXAMPLE: &str = "From a price to a charge:
  1. A price says what the units of a meter cost, for a model or for the tools of a pattern:
       only1mcp ctl price set big --model maker/big-1 --line uncached_input=2.50/1M --line output=10/1M
  2. A metering says which model stands behind tools, where in their answers the usage is, and the most it can be:
       only1mcp ctl price metering set big --tools 'maker__*' --model maker/big-1 \\
         --usage output=/structuredContent/usage/output_tokens --bound output=4000
  3. A budget in USD counts the costs and refuses calls above its limit; `ctl cost report` shows what was spent.

Meters: uncached_input, cache_read, cache_write, cache_write_1h, output, reasoning, audio_input, audio_output, image_input,
image_output (tokens); search; container; call; second (units are milliseconds); byte.
Records of the tenant `system` apply to every tenant that does not override them.";
const SET_EXAMPLE: &str = "Examples:
  A model's prices, each for a million tokens:
    only1mcp ctl price set big --model maker/big-1 --line uncached_input=2.50/1M --line output=10/1M
  The same, one line at a time. The other lines stay as they are:
    only1mcp ctl price set big --model maker/big-1 --meter output --price 10 --unit 1M
  Other rates for model API requests with long input, and a surcharge for a geography:
    only1mcp ctl price set big --variant input_above=200k,uncached_input=5/1M,output=15/1M --variant geography=us,factor=1.1
  Cheaper after a million calls in a month, in euros (needs `ctl price rate set EUR …`):
    only1mcp ctl price set search --tools 'search__*' --currency EUR --line call=0.02 --line call=0.015@1M
  From the new year on, with bytes free of charge. The present price applies until then:
    only1mcp ctl price set search --line call=0.03 --free byte \\
      --valid-from 2027-01-01T00:00:00Z";
const LIST_EXAMPLE: &str = "Examples:
    only1mcp ctl price list --tenant system --output json
  Every price that a model has had, with those of `system`, and which one applies now:
    only1mcp ctl price list --model maker/big-1 --history";
const SHOW_EXAMPLE: &str = "Example:
  only1mcp ctl price show big";
const DELETE_EXAMPLE: &str = "Example:
  only1mcp ctl price delete big";

#[derive(Subcommand, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) enum Command {
    /// Creates a price. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = SET_EXAMPLE)]
    Create(Box<SetArgs>),
    /// Sets a price, or one of its lines, starting now or at another time. What applied before stays in its history.
    #[command(after_help = SET_EXAMPLE)]
    Set(Box<SetArgs>),
    /// Lists the tenant's prices, and whether each applies now.
    #[command(after_help = LIST_EXAMPLE)]
    List(ListArgs),
    /// Shows one price with all its lines.
    #[command(after_help = SHOW_EXAMPLE)]
    Show(RecordArgs),
    /// Ends a price now, or cancels its scheduled change. Existing cost records are unchanged.
    #[command(after_help = DELETE_EXAMPLE)]
    Delete(DeleteArgs),
    /// Imports prices from LiteLLM's price map, or from another in its format.
    #[command(after_help = import::EXAMPLE)]
    Import(ImportArgs),
    /// How the usage of tools is measured.
    #[command(subcommand)]
    Metering(Box<metering::Command>),
    /// Discounts: for cached input, for volume, for a commitment.
    #[command(subcommand)]
    Discount(discount::Command),
    /// Exchange rates, for all tenants.
    #[command(subcommand)]
    Rate(rate::Command),
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("what").required(true).multiple(true).args(["lines", "free", "meter", "variants"]))]
pub(crate) struct SetArgs {
    /// The id of the price.
    id: String,
    /// The model that the price is for, as a metering names it.
    #[arg(long, value_name = "PROVIDER/MODEL", conflicts_with = "tools")]
    model: Option<String>,
    /// The model's provider, if --model is the model's name alone.
    #[arg(long, requires = "model", conflicts_with = "tools")]
    provider: Option<String>,
    /// The tools that the price is for, such as github__*.
    #[arg(long, value_name = "GLOB")]
    tools: Option<String>,
    /// A line, as METER=PRICE, METER=PRICE/UNIT or METER=PRICE/UNIT@TIER. May be repeated; replaces all earlier lines.
    #[arg(long = "line", value_name = "LINE", value_parser = line)]
    lines: Vec<Line>,
    /// A meter that costs nothing. May be repeated.
    #[arg(long, value_name = "METER", value_parser = meter)]
    free: Vec<String>,
    /// Set only the line of this meter, with --price. The other lines stay.
    #[arg(long, value_parser = meter, requires = "price", conflicts_with_all = ["lines", "free"])]
    meter: Option<String>,
    /// The price of --unit units of --meter, such as 2.50.
    #[arg(long, requires = "meter")]
    price: Option<String>,
    /// The number of units that --price is for, such as 1000000 or 1M.
    #[arg(long, value_parser = unit_of_price, requires = "meter", default_value = "1")]
    unit: u64,
    /// The tier: the usage of this price in the month, after which the line applies, such as 1000000 or 1M units.
    #[arg(long, value_parser = units, requires = "meter", default_value = "0", value_name = "TIER")]
    from: u64,
    /// A variant, as conditions (input_above, service_tier, speed, geography) and lines or a factor, separated by commas.
    /// May be repeated. Other variants stay, unless --line or --free is given. Conditions alone remove a variant.
    #[arg(long = "variant", value_name = "VARIANT", value_parser = variant::parse)]
    variants: Vec<pb::PriceVariant>,
    /// Currency, such as EUR; USD by default.
    #[arg(long)]
    currency: Option<String>,
    /// When the price begins to apply: a time, such as 2027-01-01, or a duration from now, such as 30d; now by default.
    /// A time in the past corrects the price's history.
    #[arg(long, value_parser = parse::future_time)]
    valid_from: Option<u64>,
    /// When it ends; never by default. With --valid-from, the earlier price then applies again.
    #[arg(long, value_parser = parse::future_time)]
    valid_until: Option<u64>,
    /// Confirm a price that is far from any known one.
    #[arg(long)]
    allow_unusual_price: bool,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only the prices that match this model, including those of `system`.
    #[arg(long, value_name = "PROVIDER/MODEL", conflicts_with = "tool")]
    model: Option<String>,
    /// Only the prices that match this tool, including those of `system`.
    #[arg(long)]
    tool: Option<String>,
    /// Include the versions that will not apply again.
    #[arg(long)]
    history: bool,
    #[arg(long, default_value = "")]
    tenant: String,
}

impl SetArgs {
    /// Whether the stored lines and variants stay, apart from those that the arguments name.
    fn is_partial(&self) -> bool {
        self.lines.is_empty() && self.free.is_empty()
    }
}

/// Returns a model's name from `PROVIDER/MODEL`, or from a provider and the model alone. The model's own name may
/// contain a slash.
pub(crate) fn model_name(provider: Option<String>, text: &str) -> anyhow::Result<pb::ModelName> {
    let named = match &provider {
        Some(provider) => Some((provider.as_str(), text)),
        None => text.split_once('/'),
    };
    let named = named.filter(|(provider, model)| !provider.is_empty() && !model.is_empty());
    let (provider, model) = named.with_context(|| {
        format!(
            "--model {text:?} is not of the form PROVIDER/MODEL, such as openai/gpt-4o. For a model of the gateway, use `priced_as` of `ctl model list --output json`"
        )
    })?;
    Ok(pb::ModelName { provider: provider.to_owned(), model: model.to_owned() })
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, *args).await,
        Command::List(args) => list(session, args).await,
        Command::Show(RecordArgs { id, tenant }) => {
            let record = get(session, &tenant, &id, None).await?;
            session.printer.record(&to_json(&record))
        }
        Command::Delete(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            let request = pb::DeletePriceRequest { options: write.options(), tenant, price: id.clone() };
            session.write_record(("price", &id), "deleted", request).await
        }
        Command::Import(args) => import::run(session, args).await,
        Command::Metering(command) => metering::run(session, *command).await,
        Command::Discount(command) => discount::run(session, command).await,
        Command::Rate(command) => rate::run(session, command).await,
    }
}

async fn get(
    session: &Session,
    tenant: &str,
    id: &str,
    at_ms: Option<u64>,
) -> Result<pb::PriceRecord, tonic::Status> {
    let consistency = session.consistency();
    let request = pb::GetPriceRequest { consistency, tenant: tenant.to_owned(), price: id.to_owned(), at_ms };
    let record = session.call_once(request).await?.record;
    record.ok_or_else(|| tonic::Status::internal("the node's answer is incomplete"))
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let (id, allow_unusual_price) = (args.id.clone(), args.allow_unusual_price);
    let at_ms = args.valid_from.unwrap_or_else(|| only1mcp_tls::host::HostClock.now_ms());
    let before = match get(session, &args.tenant, &id, Some(at_ms)).await {
        Ok(record) => Some(record),
        Err(status) if status.code() == Code::NotFound => None,
        Err(status) => return Err(status.into()),
    };
    let options = if args.is_partial() {
        // The other lines come from the record that was read, so the write must fail if someone changed it meanwhile.
        args.write.options_or(before.as_ref().map_or(0, |record| record.revision))
    } else {
        args.write.options()
    };
    let price = to_message(args, before.and_then(|record| record.price))?;
    let request = pb::PutPriceRequest { options, price: Some(price), imported: false, allow_unusual_price };
    session.write_record(("price", &id), "set", request.clone()).await?;
    if let Some(price) = &request.price {
        crate::cost::note_if_backdated(price.valid_from_ms, &price.tenant);
    }
    Ok(())
}

/// Builds the price to store. Errors: neither the arguments nor an earlier price say what the price is for.
fn to_message(args: SetArgs, before: Option<pb::Price>) -> anyhow::Result<pb::Price> {
    let before = before.unwrap_or_default();
    let is_partial = args.is_partial();
    let subject = match (args.model, args.tools) {
        (Some(model), _) => Some(Subject::Model(model_name(args.provider, &model)?)),
        (None, Some(tools)) => Some(Subject::Tools(tools)),
        (None, None) => before.subject.clone(),
    };
    let (context_tokens, output_tokens_max) =
        if subject == before.subject { (before.context_tokens, before.output_tokens_max) } else { (0, 0) };
    let (mut lines, mut free, mut variants) = if is_partial {
        (before.lines, before.free, before.variants)
    } else {
        (args.lines, args.free, Vec::new())
    };
    args.variants.into_iter().for_each(|one| variant::set(&mut variants, one));
    if let (Some(meter), Some(price)) = (args.meter, args.price) {
        free.retain(|other| *other != meter);
        lines.retain(|line| (&line.meter, line.tier_from) != (&meter, args.from));
        let line = Line { meter, tier_from: args.from, unit: args.unit, price };
        let place =
            lines.iter().rposition(|other| other.meter == line.meter && other.tier_from < line.tier_from);
        let first = lines.iter().position(|other| other.meter == line.meter).unwrap_or(lines.len());
        lines.insert(place.map_or(first, |place| place + 1), line);
    }
    if subject.is_none() {
        anyhow::bail!("a new price needs --model PROVIDER/MODEL or --tools GLOB");
    }
    Ok(pb::Price {
        tenant: args.tenant,
        id: args.id,
        subject,
        currency: args.currency.unwrap_or(before.currency),
        valid_from_ms: args.valid_from,
        valid_until_ms: args
            .valid_until
            .or(before.valid_until_ms.filter(|_| is_partial && args.valid_from.is_none())),
        imported: false,
        lines,
        free,
        version: 0,
        variants,
        context_tokens,
        output_tokens_max,
    })
}

async fn list(session: &Session, args: ListArgs) -> anyhow::Result<()> {
    use pb::list_prices_request::Subject::{Model, Tool};
    let model = args.model.map(|name| model_name(None, &name)).transpose()?;
    let subject = model.map(Model).or(args.tool.map(Tool));
    let request =
        pb::ListPricesRequest { tenant: args.tenant, history: args.history, subject, ..Default::default() };
    let first = pb::ListPricesRequest { page_size: 1, ..request.clone() };
    crate::output::warn(&session.call(first).await?.warnings);
    let records = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("FOR", "for"),
        ("PRICE", "price"),
        ("FREE", "free"),
        ("CURRENCY", "currency"),
        ("VALID FROM", "valid_from"),
        ("VERSION", "version"),
        ("STATUS", "status"),
        ("WHY", "reason"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::PriceRecord) -> Value {
    let Some(price) = &record.price else { return Value::Null };
    let (subject, model) = match &price.subject {
        Some(Subject::Model(name)) => (format!("model {}/{}", name.provider, name.model), Some(name)),
        Some(Subject::Tools(glob)) => (format!("tools {glob}"), None),
        None => (String::new(), None),
    };
    let tools = if let Some(Subject::Tools(glob)) = &price.subject { Some(glob) } else { None };
    let texts = price.lines.iter().map(line_text).chain(price.variants.iter().map(variant::text));
    let mut shown = json!({
        "tenant": price.tenant,
        "id": price.id,
        "for": subject,
        "provider": model.map(|name| &name.provider),
        "model": model.map(|name| &name.model),
        "tools": tools,
        "price": texts.collect::<Vec<_>>().join("\n"),
        "lines": price.lines.iter().map(line_json).collect::<Vec<_>>(),
        "free": price.free,
        "currency": price.currency,
        "valid_from": price.valid_from_ms.map(parse::time_text),
        "valid_from_ms": price.valid_from_ms,
        "version": price.version,
        "revision": record.revision,
    });
    let optional = [
        ("valid_until", price.valid_until_ms.map(|ms| json!(parse::time_text(ms)))),
        ("valid_until_ms", price.valid_until_ms.map(|ms| json!(ms))),
        ("imported", price.imported.then(|| json!(true))),
        ("status", (!record.status.is_empty()).then(|| json!(record.status))),
        ("reason", (!record.reason.is_empty()).then(|| json!(record.reason))),
        (
            "variants",
            (!price.variants.is_empty())
                .then(|| price.variants.iter().map(variant::to_json).collect::<Value>()),
        ),
        ("context_tokens", (price.context_tokens > 0).then(|| json!(price.context_tokens))),
        ("output_tokens_max", (price.output_tokens_max > 0).then(|| json!(price.output_tokens_max))),
    ];
    if let Some(fields) = shown.as_object_mut() {
        fields.extend(optional.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))));
    }
    shown
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser, Debug)]
    struct Typed {
        #[command(subcommand)]
        command: Command,
    }

    fn typed(args: &[&str]) -> Result<SetArgs, String> {
        let typed = Typed::try_parse_from([&["price", "set", "p"], args].concat());
        match typed.map_err(|error| error.to_string())?.command {
            Command::Set(args) => Ok(*args),
            other => Err(format!("{other:?}")),
        }
    }

    fn texts(price: &pb::Price) -> Vec<String> {
        price.lines.iter().map(line_text).collect()
    }

    #[test]
    fn price_lines_and_subjects_are_parsed() {
        let args =
            ["--model", "maker/big/1", "--line", "uncached_input=2.50/1M", "--line", "output=10/1M@5M"];
        let price = to_message(typed(&args).unwrap(), None).unwrap();
        assert_eq!(
            texts(&price),
            ["uncached_input 2.50 per 1,000,000", "output 10 per 1,000,000 from 5,000,000"]
        );
        let model = pb::ModelName { provider: "maker".to_owned(), model: "big/1".to_owned() };
        assert_eq!(price.subject, Some(Subject::Model(model)));
        for bad in [
            &["--tools", "a__*"][..],
            &["--tools", "a", "--provider", "m", "--line", "call=1"],
            &["--tools", "a", "--model", "m/b", "--line", "call=1"],
            &["--tools", "a", "--meter", "call"],
            &["--tools", "a", "--price", "1"],
            &["--tools", "a", "--meter", "call", "--price", "1", "--line", "call=1"],
            &["--tools", "a", "--line", "calls=1"],
            &["--tools", "a", "--line", "call"],
        ] {
            assert!(typed(bad).is_err(), "{bad:?}");
        }
        assert!(
            to_message(typed(&["--line", "call=1"]).unwrap(), None).is_err(),
            "nothing says what the price is for"
        );
        for bad in ["alone", "/m", "p/", ""] {
            assert!(
                to_message(typed(&["--model", bad, "--line", "call=1"]).unwrap(), None).is_err(),
                "{bad}"
            );
        }
    }

    #[test]
    fn provider_is_a_prefix_or_an_argument() {
        let name = |provider: Option<&str>, model| {
            let name = model_name(provider.map(str::to_owned), model).unwrap();
            (name.provider, name.model)
        };
        let pair = |provider: &str, model: &str| (provider.to_owned(), model.to_owned());
        assert_eq!(name(None, "azure_ai/grok-x"), pair("azure_ai", "grok-x"));
        assert_eq!(name(Some("azure_ai"), "grok-x"), pair("azure_ai", "grok-x"));
        assert_eq!(name(Some("openrouter"), "maker/big"), pair("openrouter", "maker/big"));
    }

    #[test]
    fn setting_one_line_keeps_the_others() {
        let set = |args: &[&str], before: &pb::Price| {
            to_message(typed(&[&["--meter", "call"], args].concat()).unwrap(), Some(before.clone())).unwrap()
        };
        let args = ["--tools", "a__*", "--line", "call=1", "--line", "output=3", "--free", "byte"];
        let before = to_message(typed(&args).unwrap(), None).unwrap();
        let tier = set(&["--price", "0.5", "--from", "1k"], &before);
        assert_eq!(texts(&tier), ["call 1", "call 0.5 from 1,000", "output 3"]);
        let cheaper = set(&["--price", "0.9"], &tier);
        assert_eq!(texts(&cheaper), ["call 0.9", "call 0.5 from 1,000", "output 3"]);
        assert_eq!((cheaper.free, cheaper.subject), (vec!["byte".to_owned()], before.subject.clone()));
        let args = typed(&["--meter", "byte", "--price", "1"]).unwrap();
        assert!(to_message(args, Some(before)).unwrap().free.is_empty());
    }
}
