//! Shortens a model request for its approver. The approval is still bound to the digest of the whole request.

use std::fmt;

use only1mcp_domain::limits::APPROVAL_ARGUMENTS_BYTES_MAX;
use only1mcp_domain::model::Approval;
use serde::Deserializer as _;
use serde::de::{Error as _, MapAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Value, json};

/// A request with more fields, or with a longer name, is shortened as one text.
const FIELDS_MAX: usize = 64;
const NAME_BYTES_MAX: usize = 64;
/// The room for values. Quoting can double it, and the rest is for names and notes.
const SHOWN_BYTES: usize = APPROVAL_ARGUMENTS_BYTES_MAX / 3;
/// The room for each list of [`Findings`]. It is taken from that for values.
const LIST_BYTES_MAX: usize = 4 << 10;

/// What the inspection rules that require the approval have found.
#[derive(Default)]
pub(crate) struct Findings {
    pub places: Vec<Value>,
    /// The text around some of the `matches`.
    pub passages: Vec<Value>,
    pub matches: usize,
}

impl Findings {
    /// Returns a JSON member and its comma, or nothing.
    fn member(&self) -> String {
        if self.places.is_empty() {
            return String::new();
        }
        let (places, passages) = (fitting(&self.places), fitting(&self.passages));
        let shown = json!({
            "places": places,
            "places_not_shown": self.places.len() - places.len(),
            "matches": passages,
            "matches_not_shown": self.matches.saturating_sub(passages.len()),
        });
        format!(r#""findings":{shown},"#)
    }
}

fn fitting(list: &[Value]) -> Vec<&Value> {
    let mut bytes = 0;
    let fits = |one: &&Value| {
        bytes += one.to_string().len() + 1;
        bytes <= LIST_BYTES_MAX
    };
    list.iter().take_while(fits).collect()
}

/// Returns JSON that has the small fields whole, and both ends of the others. It explains itself, because any client of
/// the API may display it. `None` if the request can be stored whole.
pub(crate) fn excerpt(request: &str, findings: &Findings) -> Option<String> {
    if request.len() <= APPROVAL_ARGUMENTS_BYTES_MAX {
        return None;
    }
    let findings = findings.member();
    let (mut room, mut hidden) = (SHOWN_BYTES - findings.len() / 2, 0);
    let shown = match fields(request) {
        Some(mut fields) => {
            fields.sort_by_key(|(_, value)| value.len());
            let mut members = Vec::new();
            for (name, value) in &fields {
                let share = value.len().min(room / (fields.len() - members.len()));
                room -= share;
                members.push(format!("{name}:{}", shorten(value, share, &mut hidden)));
            }
            format!("{{{}}}", members.join(","))
        }
        None => shorten(request, room, &mut hidden),
    };
    let note = format!(
        "{hidden} of the request's {} bytes are NOT SHOWN. An approval covers them too. Each gap is marked with bytes_not_shown.",
        request.len()
    );
    Some(format!(r#"{}"{note}",{findings}"request":{shown}}}"#, Approval::EXCERPT_PREFIX))
}

/// Keeps more of the end, where the latest messages are.
pub(crate) fn shorten(json: &str, bytes_max: usize, hidden: &mut usize) -> String {
    if json.len() <= bytes_max {
        return json.to_owned();
    }
    let (start, _) = json.split_at(json.floor_char_boundary(bytes_max / 4));
    let (_, end) = json.split_at(json.ceil_char_boundary(json.len() - (bytes_max - start.len())));
    let gap = json.len() - start.len() - end.len();
    *hidden += gap;
    json!({"start": start, "bytes_not_shown": gap, "end": end}).to_string()
}

/// Returns an object's names and values as JSON texts, repeated ones too.
pub(crate) fn fields(object: &str) -> Option<Vec<(String, &str)>> {
    serde_json::Deserializer::from_str(object).deserialize_map(Fields).ok()
}

struct Fields;

impl<'de> Visitor<'de> for Fields {
    type Value = Vec<(String, &'de str)>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut fields = Vec::new();
        while let Some((name, value)) = map.next_entry::<String, &'de RawValue>()? {
            let name = json!(name).to_string();
            if fields.len() == FIELDS_MAX || name.len() > NAME_BYTES_MAX {
                return Err(A::Error::custom("the fields cannot be listed"));
            }
            fields.push((name, value.get()));
        }
        Ok(fields)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(request: &Value) -> Value {
        let list = vec![json!("x".repeat(61)); 65];
        let findings = Findings { places: list.clone(), passages: list, matches: 70 };
        let text = excerpt(&request.to_string(), &findings).unwrap();
        assert!(text.len() <= APPROVAL_ARGUMENTS_BYTES_MAX && Approval::excerpt_warning(&text).is_some());
        serde_json::from_str(&text).unwrap()
    }

    #[test]
    fn only_a_request_above_the_limit_is_shortened() {
        let request = |bytes: usize| json!({"a": "x".repeat(bytes - 8)}).to_string();
        assert_eq!(excerpt(&request(APPROVAL_ARGUMENTS_BYTES_MAX), &Findings::default()), None);
        assert!(excerpt(&request(APPROVAL_ARGUMENTS_BYTES_MAX + 1), &Findings::default()).is_some());
    }

    #[test]
    fn every_byte_is_shown_or_counted() {
        let all = shown(&json!({"input": format!("first{}last", "€".repeat(20_000)), "model": "m"}));
        let input = &all["request"]["input"];
        let [start, end] = ["start", "end"].map(|part| input[part].as_str().unwrap());
        assert!(start.starts_with("\"first") && end.ends_with("last\""));
        let gap = 60_011 - start.len() - end.len();
        assert_eq!(input["bytes_not_shown"], gap);
        assert!(
            all["only1mcp_excerpt"]
                .as_str()
                .unwrap()
                .starts_with(&format!("{gap} of the request's 60033 bytes"))
        );
        assert_eq!(all["request"]["model"], "m");
        assert_eq!(all["findings"]["places_not_shown"], 1);
        assert_eq!(all["findings"]["matches_not_shown"], 6);
    }

    #[test]
    fn the_worst_request_fits() {
        let longest = NAME_BYTES_MAX - 2;
        for (count, width, members) in
            [(FIELDS_MAX, longest, FIELDS_MAX), (FIELDS_MAX + 1, longest, 3), (FIELDS_MAX, longest + 1, 3)]
        {
            let request: Value = (0..count).map(|n| (format!("{n:width$}"), "\"".repeat(1_000))).collect();
            assert_eq!(shown(&request)["request"].as_object().unwrap().len(), members);
        }
    }
}
