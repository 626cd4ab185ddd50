//! Reads inspection rules from API messages, and describes them.

use only1mcp_domain::model::{InspectionRule, Place};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

/// `None` for a record of another kind. A rule that names no tenant gets `system`.
/// Errors: the field that is invalid.
pub fn decode_rule(record: pb::Record) -> Option<Result<InspectionRule, String>> {
    let pb::record::Kind::Plain(plain) = record.kind? else { return None };
    let m::plain_record::Kind::InspectionRule(rule) = plain.within("system").kind? else { return None };
    Some(InspectionRule::try_from(rule).map_err(|error| error.to_string()))
}

/// Names what a rule looks for.
pub fn checks_of(rule: &InspectionRule) -> Vec<String> {
    let patterns = match rule.patterns.len() {
        0 => None,
        1 => Some("1 pattern".to_owned()),
        count => Some(format!("{count} patterns")),
    };
    let custom = rule.custom_detectors.iter().map(|one| one.name.clone());
    let checks = patterns.into_iter().chain(rule.detectors.iter().cloned()).chain(custom);
    let checks = checks.chain(rule.input_schema.then(|| "input schema".to_owned()));
    let checks = checks.chain(rule.allow_placeholders.then(|| "(allows placeholders)".to_owned()));
    let checks = checks.chain((!rule.checker.is_empty()).then(|| format!("checker {}", rule.checker)));
    checks.chain(rule.only.map(|calls| format!("({} only)", calls.name()))).collect()
}

/// Names the places that a rule inspects.
pub fn places_of(rule: &InspectionRule) -> Vec<&'static str> {
    Place::ALL.iter().filter(|place| rule.inspects(**place)).map(|place| place.name()).collect()
}
