//! `ctl price metering`: where answers of tools report their usage, and the most that a call can use.

use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use pb::meter_source::Source;
use serde_json::{Value, json};

use super::command::model_name;
use super::text::{count, meter, units_of};
use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::parse::pair;
use crate::record::{DeleteArgs, RecordArgs, TenantArgs};

const SET_EXAMPLE: &str = "Examples:
  Tools whose answers report their usage. The provider counts cached input as input, too, so it is subtracted:
    only1mcp ctl price metering set big --tools 'maker__*' --model maker/big-1 \\
      --usage uncached_input=/structuredContent/usage/input-/structuredContent/usage/cached \\
      --usage cache_read=/structuredContent/usage/cached --usage output=/structuredContent/usage/output \\
      --total /structuredContent/usage/total \\
      --bound uncached_input=200k --bound cache_read=200k --bound output=4000
  Tools whose callers choose the model. The dearest is held, and the one that the answer names is charged:
    only1mcp ctl price metering set ask --tools 'advisor__*' --model maker/small-1 --model maker/big-1 \\
      --model-pointer /structuredContent/model --usage output=/structuredContent/output --bound output=4000
  Tools that cost by the call and by the second. The gateway counts both:
    only1mcp ctl price metering set search --tools 'search__*' --model search/v1 \\
      --usage call --usage second --bound call=1 --bound second=30s

A meter is charged its bound only if its usage is unknown. Calls that were not sent or were rejected cost nothing.";
const LIST_EXAMPLE: &str = "Example:
  only1mcp ctl price metering list";
const SHOW_EXAMPLE: &str = "Example:
  only1mcp ctl price metering show big";
const DELETE_EXAMPLE: &str = "Example:
  only1mcp ctl price metering delete big";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a metering. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = SET_EXAMPLE)]
    Create(Box<SetArgs>),
    /// Creates or replaces a metering, which says how the usage of tools is measured.
    #[command(after_help = SET_EXAMPLE)]
    Set(Box<SetArgs>),
    /// Lists the tenant's meterings.
    #[command(after_help = LIST_EXAMPLE)]
    List(TenantArgs),
    /// Shows one metering.
    #[command(after_help = SHOW_EXAMPLE)]
    Show(RecordArgs),
    /// Deletes a metering. The usage of its tools is not measured any more.
    #[command(after_help = DELETE_EXAMPLE)]
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the metering.
    id: String,
    /// The tools to measure, such as maker__*.
    #[arg(long, value_name = "GLOB")]
    tools: String,
    /// The model whose prices apply, as a price map names it, optionally prefixed with its provider. With
    /// --model-pointer, repeat it for each model that may serve a call.
    #[arg(long, value_name = "PROVIDER/MODEL", required = true)]
    model: Vec<String>,
    /// The model's provider, if --model is the model's name alone.
    #[arg(long)]
    provider: Option<String>,
    /// The location of a usage count in the result, as METER=POINTER with a JSON pointer, or METER=POINTER-POINTER for
    /// the difference of two numbers. METER alone is for what the gateway counts itself: call, second, byte. May be
    /// repeated.
    #[arg(long, value_parser = usage, required = true)]
    usage: Vec<pb::MeterSource>,
    /// The maximum number of units that one call can use, such as output=4000 or second=30s. May be repeated.
    #[arg(long, value_name = "METER=UNITS", value_parser = bound)]
    bound: Vec<pb::MeterUnits>,
    /// A JSON pointer to the total number of tokens, which settles the token meters that a result leaves out.
    #[arg(long, value_name = "POINTER")]
    total: Option<String>,
    /// A JSON pointer to the name of the model that responded, which sets the price.
    #[arg(long, value_name = "POINTER")]
    model_pointer: Option<String>,
    /// Tag KEY=VALUE for the cost records of these calls. May be repeated.
    #[arg(long, value_parser = pair)]
    tag: Vec<(String, String)>,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

/// Parses the source of a meter. A pointer starts with `/`, so `-/` begins one that is subtracted.
fn usage(text: &str) -> Result<pb::MeterSource, String> {
    let Some((name, place)) = text.split_once('=') else {
        return Ok(pb::MeterSource { meter: meter(text)?, source: Some(Source::Counted(true)) });
    };
    let mut pointers = place.split("-/");
    let of = pointers.next().unwrap_or_default().to_owned();
    let minus: Vec<String> = pointers.map(|rest| format!("/{rest}")).collect();
    if !of.starts_with('/') {
        return Err(format!("{of:?} is not a JSON pointer such as /structuredContent/usage/output"));
    }
    let source = if minus.is_empty() {
        Source::Pointer(of)
    } else {
        Source::Difference(pb::PointerDifference { of, minus })
    };
    Ok(pb::MeterSource { meter: meter(name)?, source: Some(source) })
}

fn bound(text: &str) -> Result<pb::MeterUnits, String> {
    let (name, number) = text.split_once('=').ok_or_else(|| format!("{text:?} is not METER=UNITS"))?;
    let meter = meter(name)?;
    Ok(pb::MeterUnits { units: units_of(&meter, number)?, meter })
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, *args).await,
        Command::List(TenantArgs { tenant }) => list(session, tenant).await,
        Command::Show(RecordArgs { id, tenant }) => {
            let consistency = session.consistency();
            let request = pb::GetMeteringRequest { consistency, tenant, metering: id };
            let answer = session.call_once(request).await?;
            session.printer.record(&to_json(&answer.record.unwrap_or_default()))
        }
        Command::Delete(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            let request =
                pb::DeleteMeteringRequest { options: write.options(), tenant, metering: id.clone() };
            session.write_record(("metering", &id), "deleted", request).await
        }
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let id = args.id.clone();
    let mut models = args.model.iter().map(|name| model_name(args.provider.clone(), name));
    let pb::ModelName { provider, model } = models.next().transpose()?.unwrap_or_default();
    let other_models = models.collect::<anyhow::Result<_>>()?;
    let metering = pb::Metering {
        tenant: args.tenant,
        id: args.id,
        tools: args.tools,
        provider,
        model,
        other_models,
        model_pointer: args.model_pointer,
        total_pointer: args.total,
        usage: args.usage,
        bounds: args.bound,
        tags: args.tag.into_iter().collect(),
    };
    let request = pb::PutMeteringRequest { options: args.write.options(), metering: Some(metering) };
    session.write_record(("metering", &id), "set", request).await
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListMeteringsRequest { tenant, ..Default::default() };
    let records: Vec<Value> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("TOOLS", "tools"),
        ("PRICED AS", "priced_as"),
        ("USAGE", "usage_text"),
        ("BOUNDS", "bounds_text"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::MeteringRecord) -> Value {
    let Some(metering) = &record.metering else { return Value::Null };
    let usage = metering.usage.iter().map(|usage| {
        let (pointer, minus) = match &usage.source {
            Some(Source::Pointer(pointer)) => (Some(pointer), None),
            Some(Source::Difference(difference)) => (Some(&difference.of), Some(&difference.minus)),
            Some(Source::Counted(_)) | None => (None, None),
        };
        json!({"meter": usage.meter, "pointer": pointer, "minus": minus, "counted": pointer.is_none()})
    });
    let bounds = metering.bounds.iter();
    let bounds: serde_json::Map<String, Value> =
        bounds.map(|bound| (bound.meter.clone(), json!(bound.units))).collect();
    let bounds_text = metering.bounds.iter().map(|bound| format!("{} {}", bound.meter, count(bound.units)));
    let others = || metering.other_models.iter().map(|name| (&name.provider, &name.model));
    let models = std::iter::once((&metering.provider, &metering.model)).chain(others());
    let models: Vec<String> = models.map(|(provider, model)| format!("{provider}/{model}")).collect();
    let others: Vec<Value> =
        others().map(|(provider, model)| json!({"provider": provider, "model": model})).collect();
    json!({
        "tenant": metering.tenant,
        "id": metering.id,
        "tools": metering.tools,
        "priced_as": models.join("\n"),
        "provider": metering.provider,
        "model": metering.model,
        "other_models": others,
        "model_pointer": metering.model_pointer,
        "total_pointer": metering.total_pointer,
        "usage_text": metering.usage.iter().map(usage_text).collect::<Vec<_>>().join("\n"),
        "usage": usage.collect::<Vec<_>>(),
        "bounds_text": bounds_text.collect::<Vec<_>>().join("\n"),
        "bounds": bounds,
        "tags": metering.tags,
        "revision": record.revision,
    })
}

fn usage_text(usage: &pb::MeterSource) -> String {
    match &usage.source {
        Some(Source::Pointer(pointer)) => format!("{}={pointer}", usage.meter),
        Some(Source::Difference(pb::PointerDifference { of, minus })) => {
            format!("{}={of}-{}", usage.meter, minus.join("-"))
        }
        Some(Source::Counted(_)) | None => usage.meter.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn meter_sources_are_parsed_and_printed() {
        for text in
            ["output=/usage/output", "uncached_input=/u/in-/u/cached", "output=/a-b/c-/d/e-/f", "call"]
        {
            assert_eq!(usage_text(&usage(text).unwrap()), text);
        }
        let dashes = usage("output=/usage/output-tokens").unwrap().source;
        assert_eq!(dashes, Some(Source::Pointer("/usage/output-tokens".to_owned())));
        for bad in ["output=", "output=usage", "tokens=/a", "=/a", "", "output=-/a"] {
            assert!(usage(bad).is_err(), "{bad}");
        }
        assert_eq!(bound("output=4k"), Ok(pb::MeterUnits { meter: "output".into(), units: 4_000 }));
        assert_eq!(bound("second=30s"), Ok(pb::MeterUnits { meter: "second".into(), units: 30_000 }));
        assert_eq!(bound("second=30k"), Ok(pb::MeterUnits { meter: "second".into(), units: 30_000 }));
        assert!(bound("output").is_err() && bound("output=-1").is_err() && bound("output=30s").is_err());
    }
}
