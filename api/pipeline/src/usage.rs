//! The usage of a call, read from its answer as the item's metering says, or counted by the gateway.

use std::time::Duration;

use only1mcp_content::pointer::{Reported, reported};
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::limits::NAME_BYTES_MAX;
use only1mcp_domain::price::{Amounts, Counted, Meter, Metering, Usage, UsageSource, read_usage};
use serde_json::{Map, Value};

use crate::inspection::on_other_thread;
use crate::ports::ReportedUsage;
use crate::{Answer, Work};

/// Pointers can lead into text, and reading more of it than this would delay other calls.
const IN_PLACE_BYTES_MAX: usize = 32 << 10;

/// Returns the usage of an answered call. What it leaves unknown is charged its bound. INVARIANT: P1
pub(crate) async fn of_answer(
    metering: Option<&Metering>,
    answer: &impl Answer,
    took: Duration,
) -> ReportedUsage {
    let read_meters = || {
        let sources = metering.map(|metering| metering.usage.as_slice()).unwrap_or_default();
        sources.iter().filter(|(_, source)| *source != UsageSource::Counted).map(|(meter, _)| *meter)
    };
    if answer.is_deferred() {
        // Of a result that is fetched later, only the call itself is known.
        let is_counted = read_meters().all(|meter| meter != Meter::Call);
        let amounts = if is_counted { Amounts::default().with(Meter::Call, 1) } else { Amounts::default() };
        return ReportedUsage { amounts, ..ReportedUsage::default() };
    }
    let is_error = answer.outcome() == CallOutcome::UpstreamError;
    let of_error = metering.filter(|_| is_error).and_then(|_| error_as_result(&answer.error_data()?));
    let result = if is_error { of_error.as_deref() } else { Some(answer.body()) };
    let mut used = measure(metering, result, took, answer.body().len() as u64).await;
    let reported = used.amounts;
    let mut absent = read_meters().filter(|meter| reported.get(*meter).is_none());
    match answer.work() {
        Work::Rejected if read_meters().all(|meter| reported.get(meter).unwrap_or(0) == 0) => {
            used = ReportedUsage::nothing()
        }
        Work::Rejected | Work::Auxiliary => absent.for_each(|meter| used.amounts.set(meter, 0)),
        Work::UnreadableArguments => {
            for meter in Meter::ALL {
                used.amounts.set(meter, reported.get(meter).unwrap_or(u64::from(meter == Meter::Call)));
            }
        }
        Work::Ran => {
            if let Some((metering, meter)) = metering.zip(absent.next()) {
                tracing::warn!(
                    metering = metering.id.as_str(),
                    "usage is not known: the answer does not report {meter}"
                );
            }
        }
    }
    used
}

/// Returns an error's data in the form of a result, so that the pointers for results apply. It is marked as an error,
/// whose texts are not searched.
fn error_as_result(data: &str) -> Option<String> {
    if data.len() > IN_PLACE_BYTES_MAX {
        return None;
    }
    let mut result: Map<String, Value> = serde_json::from_str(data).ok()?;
    let data = Value::Object(result.clone());
    for part in ["structuredContent", "_meta"] {
        result.entry(part).or_insert_with(|| data.clone());
    }
    result.insert("isError".to_owned(), Value::Bool(true));
    Some(Value::Object(result).to_string())
}

/// Runs [`from_answer`], on another thread if the result is large.
async fn measure(
    metering: Option<&Metering>,
    result: Option<&str>,
    took: Duration,
    bytes: u64,
) -> ReportedUsage {
    match metering.zip(result) {
        Some((metering, result)) if result.len() > IN_PLACE_BYTES_MAX && !pointers(metering).is_empty() => {
            let (metering, result) = (Box::new(metering.clone()), result.to_owned());
            let read = move || from_answer(Some(&metering), Some(&result), took, bytes);
            Box::pin(on_other_thread(read)).await.unwrap_or_default()
        }
        _ => from_answer(metering, result, took, bytes),
    }
}

/// Reads the usage from an answer. `result` is absent for an error without data.
fn from_answer(
    metering: Option<&Metering>,
    result: Option<&str>,
    took: Duration,
    bytes: u64,
) -> ReportedUsage {
    let counted = Counted { duration: took, result_bytes: bytes };
    let wanted = metering.map(pointers).unwrap_or_default();
    let found =
        result.filter(|_| !wanted.is_empty()).map(|result| reported(result, &wanted)).unwrap_or_default();
    let value_at = |pointer: &str| found.get(wanted.iter().position(|one| *one == pointer)?);
    let number_at = |pointer: &str| value_at(pointer).and_then(Reported::count);
    let Usage { amounts, estimated } = read_usage(metering, counted, number_at);
    let model = metering.and_then(|metering| metering.model_pointer.as_deref()).and_then(value_at);
    let model = match model {
        Some(Reported::Text(text)) if is_model_name(text) => Some(text.clone()),
        _ => None,
    };
    ReportedUsage { amounts, model, estimated, ..ReportedUsage::default() }
}

fn pointers(metering: &Metering) -> Vec<&str> {
    let mut all: Vec<&String> = metering.model_pointer.iter().chain(&metering.total_pointer).collect();
    for (_, source) in &metering.usage {
        match source {
            UsageSource::Counted => {}
            UsageSource::Pointer(pointer) => all.push(pointer),
            UsageSource::Difference { of, minus } => all.extend(minus.iter().chain([of])),
        }
    }
    all.into_iter().map(String::as_str).collect()
}

/// The name is shown in cost records, which must not get other content.
fn is_model_name(text: &str) -> bool {
    !text.is_empty() && text.len() <= NAME_BYTES_MAX && !text.chars().any(char::is_control)
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{MeteringId, TenantId};
    use only1mcp_domain::model::Glob;

    use super::*;

    const TOOK: Duration = Duration::from_millis(7);

    fn metering(usage: Vec<(Meter, UsageSource)>) -> Metering {
        Metering {
            id: MeteringId::new("m").unwrap(),
            tenant: TenantId::new("acme").unwrap(),
            tools: Glob::new("*").unwrap(),
            provider: "maker".to_owned(),
            model: "m1".to_owned(),
            other_models: Vec::new(),
            model_pointer: Some("/_meta/model".to_owned()),
            tags: Default::default(),
            total_pointer: None,
            usage,
            bounds: Amounts::default(),
        }
    }

    fn at(pointer: &str) -> UsageSource {
        UsageSource::Pointer(pointer.to_owned())
    }

    fn read(metering: &Metering, result: &str) -> ReportedUsage {
        from_answer(Some(metering), Some(result), TOOK, 100)
    }

    #[test]
    fn usage_is_read_at_metering_pointers() {
        let less = UsageSource::Difference { of: "/u/in".into(), minus: vec!["/u/a~1b/1/~0".into()] };
        let metering = metering(vec![(Meter::UncachedInput, less), (Meter::Output, at("/u/out"))]);
        let used = read(
            &metering,
            r#"{"_meta":{"model":"m1-2"},"u":{"x":[{}],"in":50,"a/b":[7,{"~":20}],"out":3},"content":[[1,[2]]]}"#,
        );
        assert_eq!(used.amounts.get(Meter::UncachedInput), Some(30));
        assert_eq!(used.amounts.get(Meter::Output), Some(3));
        assert_eq!((used.amounts.get(Meter::Call), used.amounts.get(Meter::Byte)), (Some(1), Some(100)));
        assert_eq!(used.model.as_deref(), Some("m1-2"));
    }

    #[tokio::test]
    async fn usage_is_read_in_short_and_long_texts() {
        let metering = metering(vec![(Meter::Output, at("/usage/output"))]);
        for length in [1, IN_PLACE_BYTES_MAX] {
            let text = serde_json::json!({"answer": "a".repeat(length), "usage": {"output": 3}}).to_string();
            let result = serde_json::json!({"content": [{"type": "text", "text": text}]}).to_string();
            let used = measure(Some(&metering), Some(&result), TOOK, 100).await;
            assert_eq!(used.amounts.get(Meter::Output), Some(3));
        }
    }

    #[test]
    fn usage_that_is_no_whole_number_is_unknown() {
        let metering = metering(vec![(Meter::Output, at("/n"))]);
        assert_eq!(read(&metering, r#"{"n":"100"}"#).amounts.get(Meter::Output), Some(100));
        for bad in
            ["-1", "1.5", "1e-2", "\"one\"", "null", "[1]", "{\"n\":1}", "true", "18446744073709551616"]
        {
            let used = read(&metering, &format!(r#"{{"n":{bad}}}"#));
            assert_eq!(used.amounts.get(Meter::Output), None, "{bad}");
            assert_eq!(used.amounts.get(Meter::Call), Some(1), "{bad}");
        }
        assert_eq!(read(&metering, r#"{"n":1,"n":2}"#).amounts.get(Meter::Output), None, "named twice");
        assert_eq!(read(&metering, "[]").amounts.get(Meter::Output), None);
        assert_eq!(from_answer(Some(&metering), None, TOOK, 9).amounts.get(Meter::Output), None, "an error");
    }

    /// An upstream that is metered by its own statement pays no less by leaving it out.
    #[test]
    fn counted_usage_does_not_replace_missing_usage() {
        let own = metering(vec![(Meter::Second, at("/ms")), (Meter::Byte, UsageSource::Counted)]);
        let used = read(&own, "{}");
        assert_eq!((used.amounts.get(Meter::Second), used.amounts.get(Meter::Byte)), (None, Some(100)));
        assert_eq!(read(&own, r#"{"ms":5000}"#).amounts.get(Meter::Second), Some(5000));
    }

    #[test]
    fn calls_time_and_bytes_are_counted_without_metering() {
        let used = from_answer(None, None, TOOK, 5).amounts;
        let all: Vec<_> = used.iter().collect();
        assert_eq!(all, [(Meter::Call, 1), (Meter::Second, 7), (Meter::Byte, 5)]);
    }

    #[test]
    fn invalid_model_names_are_ignored() {
        let metering = metering(vec![(Meter::Call, UsageSource::Counted)]);
        let model = |text: &str| {
            let result = serde_json::json!({"_meta": {"model": text}}).to_string();
            read(&metering, &result).model
        };
        let longest = "m".repeat(NAME_BYTES_MAX);
        assert_eq!(model(&longest), Some(longest.clone()));
        for bad in ["", "a\nb", &format!("{longest}m")] {
            assert_eq!(model(bad), None);
        }
        assert_eq!(
            ReportedUsage::nothing().amounts.iter().filter(|(_, units)| *units == 0).count(),
            Meter::ALL.len()
        );
    }
}
