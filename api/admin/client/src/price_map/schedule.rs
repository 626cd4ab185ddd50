//! Applies a model's `scheduled_pricing`: each item replaces some of its fields from `effective_at` on.
//! Source: LiteLLM 1.116.0, `model_cost_table.py`.

use jiff::Timestamp;
use jiff::civil::DateTime;
use only1mcp_domain::time::TimestampMs;

use super::file::{Members, SkipReason};
use super::model::{Skip, text};

const FIELD: &str = "scheduled_pricing";
const START: &str = "effective_at";

/// Returns the model's fields as they are at `from`, and after each later change.
pub(super) fn timeline(
    mut fields: Members<'_>,
    from: TimestampMs,
) -> Result<Vec<(TimestampMs, Members<'_>)>, Skip> {
    let unreadable = || (Some(FIELD.to_owned()), SkipReason::Schedule);
    let items = fields.get(FIELD).map(|raw| serde_json::from_str::<Option<Vec<Members<'_>>>>(raw.get()));
    let items = items.transpose().map_err(|_| unreadable())?.flatten().unwrap_or_default();
    let changes = items.into_iter().map(|item| Some((start(&text(&item, START)?)?, item)));
    let mut changes: Vec<_> = changes.collect::<Option<_>>().ok_or_else(unreadable)?;
    changes.sort_by_key(|(at, _)| *at);
    fields.0.retain(|(name, _)| name != FIELD);
    let (mut earlier, mut since) = (Vec::new(), from);
    for (at, change) in changes {
        if at > since {
            earlier.push((std::mem::replace(&mut since, at), Members(fields.0.clone())));
        }
        fields.0.retain(|(name, _)| change.get(name).is_none());
        fields.0.extend(change.0.into_iter().filter(|(_, raw)| raw.get() != "null"));
    }
    earlier.push((since, fields));
    Ok(earlier)
}

/// A time without an offset is in UTC.
fn start(text: &str) -> Option<TimestampMs> {
    let local = || jiff::tz::Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok();
    u64::try_from(text.parse::<Timestamp>().ok().or_else(local)?.as_millisecond()).ok().map(TimestampMs)
}
