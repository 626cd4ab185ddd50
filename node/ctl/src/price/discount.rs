//! `ctl price discount`: factors that lower the cost of tokens and compute.

use clap::{ArgGroup, Args, Subcommand};
use only1mcp_proto::admin as pb;
use pb::discount::Kind;
use serde_json::{Value, json};

use super::text::{count, decimal, units};
use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::parse;
use crate::record::{DeleteArgs, RecordArgs, TenantArgs};

const SET_EXAMPLE: &str = "Examples:
  A tenth off calls with more than half of their input from a cache:
    only1mcp ctl price discount set cached --cache 0.5=0.9
  A tenth off after a million tokens in a month, a fifth off after ten million:
    only1mcp ctl price discount set volume --volume 1M=0.9 --volume 10M=0.8
  An agreed discount on all calls:
    only1mcp ctl price discount set agreed --commitment 0.85
  Only for one provider, and only this year:
    only1mcp ctl price discount set contract --commitment 0.8 --provider anthropic --valid-until 2028-01-01

Of each kind, the provider's discount applies, or else the general one. Discounts of different kinds multiply.";
const LIST_EXAMPLE: &str = "Example:
  only1mcp ctl price discount list";
const SHOW_EXAMPLE: &str = "Example:
  only1mcp ctl price discount show volume";
const DELETE_EXAMPLE: &str = "Example:
  only1mcp ctl price discount delete volume";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a discount. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = SET_EXAMPLE)]
    Create(SetArgs),
    /// Sets a discount starting now or at another time. What applied before stays in its history.
    #[command(after_help = SET_EXAMPLE)]
    Set(SetArgs),
    /// Lists the tenant's discounts.
    #[command(after_help = LIST_EXAMPLE)]
    List {
        /// Include the versions that will not apply again.
        #[arg(long)]
        history: bool,
        #[command(flatten)]
        tenant: TenantArgs,
    },
    /// Shows one discount.
    #[command(after_help = SHOW_EXAMPLE)]
    Show(RecordArgs),
    /// Ends a discount now, or cancels its scheduled change. Calls that have begun still get it.
    #[command(after_help = DELETE_EXAMPLE)]
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("kind").required(true).args(["cache", "volume", "commitment"]))]
pub(crate) struct SetArgs {
    /// The id of the discount.
    id: String,
    /// Factor for calls whose share of cached input is above SHARE, such as 0.5=0.9.
    #[arg(long, value_name = "SHARE=FACTOR", value_parser = cache)]
    cache: Option<pb::CacheDiscount>,
    /// Factor after this many tokens in a month, such as 1M=0.9. May be repeated, once for each tier.
    #[arg(long, value_name = "TOKENS=FACTOR", value_parser = tier)]
    volume: Vec<pb::VolumeTier>,
    /// Factor for all calls, such as 0.85.
    #[arg(long, value_name = "FACTOR", value_parser = decimal)]
    commitment: Option<String>,
    /// When the discount begins to apply: a time, such as 2027-01-01, or a duration from now, such as 30d; now by
    /// default.
    #[arg(long, value_parser = parse::future_time)]
    valid_from: Option<u64>,
    /// When it ends; never by default. With --valid-from, the earlier discount then applies again.
    #[arg(long, value_parser = parse::future_time)]
    valid_until: Option<u64>,
    /// Only for this model provider, as `cost report --by provider` names it, or for this upstream's tools without a metering.
    /// By default that of the stored discount; '' for all.
    #[arg(long)]
    provider: Option<String>,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

fn cache(text: &str) -> Result<pb::CacheDiscount, String> {
    let (share, factor) = text.split_once('=').ok_or_else(|| format!("{text:?} is not SHARE=FACTOR"))?;
    Ok(pb::CacheDiscount { share_above: decimal(share)?, factor: decimal(factor)? })
}

fn tier(text: &str) -> Result<pb::VolumeTier, String> {
    let (from, factor) = text.split_once('=').ok_or_else(|| format!("{text:?} is not TOKENS=FACTOR"))?;
    Ok(pb::VolumeTier { from: units(from)?, factor: decimal(factor)? })
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, args).await,
        Command::List { history, tenant } => list(session, tenant.tenant, history).await,
        Command::Show(RecordArgs { id, tenant }) => {
            let consistency = session.consistency();
            let request = pb::GetDiscountRequest { consistency, tenant, discount: id };
            let answer = session.call_once(request).await?;
            session.printer.record(&to_json(&answer.record.unwrap_or_default()))
        }
        Command::Delete(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            let request =
                pb::DeleteDiscountRequest { options: write.options(), tenant, discount: id.clone() };
            session.write_record(("discount", &id), "deleted", request).await
        }
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let id = args.id.clone();
    let kind = match (args.cache, args.commitment) {
        (Some(cache), _) => Kind::Cache(cache),
        (None, Some(factor)) => Kind::Commitment(pb::CommitmentDiscount { factor }),
        (None, None) => Kind::Volume(pb::VolumeDiscount { tiers: args.volume }),
    };
    let provider = match args.provider {
        Some(provider) => provider,
        None => stored_provider(session, &args.tenant, &id).await?,
    };
    let discount = pb::Discount {
        tenant: args.tenant,
        id: args.id,
        kind: Some(kind),
        valid_from_ms: args.valid_from,
        valid_until_ms: args.valid_until,
        provider,
        version: 0,
    };
    let request = pb::PutDiscountRequest { options: args.write.options(), discount: Some(discount) };
    session.write_record(("discount", &id), "set", request.clone()).await?;
    if let Some(discount) = &request.discount {
        crate::cost::note_if_backdated(discount.valid_from_ms, &discount.tenant);
    }
    Ok(())
}

/// New terms must not extend a provider's discount to all others.
async fn stored_provider(session: &Session, tenant: &str, id: &str) -> Result<String, tonic::Status> {
    let request =
        pb::GetDiscountRequest { consistency: None, tenant: tenant.to_owned(), discount: id.to_owned() };
    match session.call_once(request).await {
        Err(status) if status.code() == tonic::Code::NotFound => Ok(String::new()),
        answer => Ok(answer?.record.and_then(|record| record.discount).unwrap_or_default().provider),
    }
}

async fn list(session: &Session, tenant: String, history: bool) -> anyhow::Result<()> {
    let request = pb::ListDiscountsRequest { tenant, history, ..Default::default() };
    let records: Vec<Value> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("KIND", "kind"),
        ("TERMS", "text"),
        ("VALID FROM", "valid_from"),
        ("VERSION", "version"),
        ("STATUS", "status"),
        ("WHY", "reason"),
        ("PROVIDER", "provider"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::DiscountRecord) -> Value {
    let Some(discount) = &record.discount else { return Value::Null };
    let (kind, text, terms) = match &discount.kind {
        Some(Kind::Cache(cache)) => (
            "cache",
            format!("x{} where more than {} of the input is cached", cache.factor, cache.share_above),
            json!({"share_above": cache.share_above, "factor": cache.factor}),
        ),
        Some(Kind::Volume(volume)) => {
            let text = volume.tiers.iter();
            let text = text.map(|tier| format!("x{} after {} tokens", tier.factor, count(tier.from)));
            let tiers = volume.tiers.iter().map(|tier| json!({"from": tier.from, "factor": tier.factor}));
            let tiers = json!({"tiers": tiers.collect::<Vec<_>>()});
            ("volume", text.collect::<Vec<_>>().join("\n"), tiers)
        }
        Some(Kind::Commitment(commitment)) => {
            ("commitment", format!("x{}", commitment.factor), json!({"factor": commitment.factor}))
        }
        None => ("", String::new(), Value::Null),
    };
    json!({
        "tenant": discount.tenant,
        "id": discount.id,
        "kind": kind,
        "text": text,
        "terms": terms,
        "valid_from": discount.valid_from_ms.map(parse::time_text),
        "valid_from_ms": discount.valid_from_ms,
        "valid_until": discount.valid_until_ms.map(parse::time_text),
        "valid_until_ms": discount.valid_until_ms,
        "provider": discount.provider,
        "status": record.status,
        "reason": record.reason,
        "version": discount.version,
        "revision": record.revision,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn discount_terms_are_parsed_exactly() {
        let read = cache("0.5=0.9").map(|cache| (cache.share_above, cache.factor));
        assert_eq!(read, Ok(("0.5".to_owned(), "0.9".to_owned())));
        assert_eq!(tier("10M=0.8"), Ok(pb::VolumeTier { from: 10_000_000, factor: "0.8".to_owned() }));
        for bad in ["0.5", "x=0.9", "0.5=NaN", "-1=0.9", "0.5="] {
            assert!(cache(bad).is_err() && tier(bad).is_err(), "{bad}");
        }
    }
}
