//! Reads exemptions from API messages, and says what they let through.

use only1mcp_domain::model::{InspectionExemption, ValueDigest};
use only1mcp_proto::admin as pb;
use only1mcp_proto::codec::HIDDEN_SECRET;
use only1mcp_proto::model as m;

pub const EXEMPTION_KIND: &str = "inspection_exemption";

/// `None` for a record of another kind. An exemption that names no tenant gets `system`.
pub fn exemption_of(record: pb::Record) -> Option<m::InspectionExemption> {
    let pb::record::Kind::Plain(plain) = record.kind? else { return None };
    let m::plain_record::Kind::InspectionExemption(exemption) = plain.within("system").kind? else {
        return None;
    };
    Some(exemption)
}

/// Returns the request that stores an exemption.
pub fn exemption_request(
    exemption: m::InspectionExemption,
    options: Option<pb::WriteOptions>,
) -> pb::ApplyRequest {
    let plain = m::PlainRecord { kind: Some(m::plain_record::Kind::InspectionExemption(exemption)) };
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(plain)) });
    pb::ApplyRequest {
        options,
        records: vec![pb::WantedRecord { record, ..Default::default() }],
        ..Default::default()
    }
}

/// Says what an exemption lets through, as `one value in any tool`.
pub fn scope_of(exemption: &m::InspectionExemption) -> String {
    let m::InspectionExemption { kind, pointer, .. } = exemption;
    let what = match (exemption.value.is_empty(), pointer.is_empty()) {
        (true, true) => format!("every {kind} in the whole value"),
        (true, false) => format!("every {kind} at {pointer}"),
        (false, _) if kind.is_empty() => "one value".to_owned(),
        (false, _) => format!("one {kind} value"),
    };
    let place = exemption.place.as_ref().map(|place| format!("the {place} of ")).unwrap_or_default();
    format!("{what} in {place}{}", if exemption.tools == "*" { "any tool" } else { &exemption.tools })
}

/// `None` if the server withheld the digest of its value. A file has the value itself.
pub(super) fn decode(message: &m::InspectionExemption) -> Result<Option<InspectionExemption>, String> {
    let mut exemption = InspectionExemption::try_from(message.clone()).map_err(|error| error.to_string())?;
    match message.value.as_str() {
        HIDDEN_SECRET if exemption.value.is_none() => return Ok(None),
        "" | HIDDEN_SECRET => {}
        value => exemption.value = Some(ValueDigest::with_salt("", value)),
    }
    Ok(Some(exemption))
}
