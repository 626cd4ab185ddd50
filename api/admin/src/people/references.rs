//! Finds every field of a request that names a principal, by the markers in the `.proto` files.

use only1mcp_files::kind_named;
use only1mcp_files::references::{self, Reference};
use only1mcp_proto::admin as pb;
use only1mcp_proto::markers::Target;
use only1mcp_proto::model as m;
use prost_reflect::{DynamicMessage, ReflectMessage as _, Value};

/// The fields of audit events that can hold a principal's id.
const EVENT_FIELDS: [&str; 6] =
    ["actor", "principal", "impersonator", "item", "details.principal", "details.approver"];

/// How a request uses a name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Usage {
    /// It reads, or stores a name that need not exist.
    Lookup,
    /// It writes about a principal that must exist.
    Existing,
}

/// An empty tenant is the caller's.
pub(super) trait Visitor {
    fn name(&mut self, tenant: &str, name: &mut String, usage: Usage);

    /// Visits a principal that the request may create.
    fn definition(&mut self, principal: &mut m::Principal, only_if_missing: bool);
}

/// Visits the names of a request of any type.
pub(super) fn visit(request: &mut DynamicMessage, is_write: bool, to: &mut dyn Visitor) {
    // Other fields may refer to these.
    principals(request, to);
    // Nothing of a failed `Apply` reaches the log, so it reports unknown names itself, with their place.
    let may_fail = is_write && request.descriptor().name() != "ApplyRequest";
    references::visit(request, &mut |found| {
        let usage = if may_fail && found.markers.must_exist { Usage::Existing } else { Usage::Lookup };
        reference(found, usage, to);
    });
}

fn reference(found: Reference<'_>, usage: Usage, to: &mut dyn Visitor) {
    let Reference { tenant, siblings, key, .. } = found;
    match found.target {
        Target::Record("principal") | Target::Actor => to.name(tenant, found.name, usage),
        Target::GrantId => grant_id(tenant, found.name, to),
        Target::AttributionId => attribution_id(tenant, found.name, to),
        Target::EventFilter if EVENT_FIELDS.contains(&key) => patterns(tenant, found.name, to),
        Target::CostValue if is_by_principal(siblings) => to.name(tenant, found.name, usage),
        Target::RecordName => {
            if let Some(target) = id_target(&references::text(siblings, "kind")) {
                reference(Reference { target, ..found }, usage, to);
            }
        }
        _ => {}
    }
}

/// Visits the records of principals themselves.
fn principals(message: &mut DynamicMessage, to: &mut dyn Visitor) {
    match message.descriptor().name() {
        "CreatePrincipalRequest" => edit_principal(message, |one| to.definition(one, false)),
        "UpdatePrincipalRequest" => {
            edit_principal(message, |one| to.name(&one.tenant, &mut one.id, Usage::Existing));
        }
        "ApplyRequest" => {
            let records = field(message, "records").and_then(Value::as_list_mut).into_iter().flatten();
            for wanted in records.filter_map(Value::as_message_mut) {
                let only_if_missing = wanted.has_field_by_name("only_if_missing");
                if let Some(record) = field(wanted, "record").and_then(Value::as_message_mut) {
                    edit_principal(record, |one| to.definition(one, only_if_missing));
                }
            }
        }
        _ => {
            let nested = message.fields_mut().filter_map(|(_, value)| value.as_message_mut());
            nested.for_each(|inner| principals(inner, to));
        }
    }
}

/// Returns a field if it is set.
fn field<'m>(message: &'m mut DynamicMessage, name: &str) -> Option<&'m mut Value> {
    message.fields_mut().find(|(field, _)| field.name() == name).map(|(_, value)| value)
}

fn edit_principal(holder: &mut DynamicMessage, edit: impl FnOnce(&mut m::Principal)) {
    if let Some(message) = field(holder, "principal").and_then(Value::as_message_mut)
        && let Ok(mut principal) = message.transcode_to::<m::Principal>()
    {
        edit(&mut principal);
        message.set_field_by_name("id", Value::String(principal.id));
        message.set_field_by_name("email", Value::String(principal.email));
    }
}

/// Returns what the ids of a kind name.
fn id_target(kind: &str) -> Option<Target> {
    if kind == "principal" {
        return Some(Target::Record("principal"));
    }
    let fields = kind_named(kind).ok().filter(|known| known.name == kind)?.references();
    fields.iter().find(|(field, _)| field.name() == "id")?.1.target
}

fn is_by_principal(condition: &DynamicMessage) -> bool {
    let dimension = condition.transcode_to::<pb::CostCondition>().ok().and_then(|one| one.dimension);
    dimension.is_some_and(|of| of.by() == pb::CostDimension::Principal)
}

fn grant_id(tenant: &str, id: &mut String, to: &mut dyn Visitor) {
    let end = id.find('@').and_then(|at| Some(at + id.get(at..)?.find('/')?));
    if let Some(end) = end {
        let role = id.split_off(end);
        to.name(tenant, id, Usage::Lookup);
        id.push_str(&role);
    }
}

fn attribution_id(tenant: &str, id: &mut String, to: &mut dyn Visitor) {
    if let Some(name) = id.strip_prefix("principal/") {
        let mut name = name.to_owned();
        to.name(tenant, &mut name, Usage::Lookup);
        *id = format!("principal/{name}");
    }
}

fn patterns(tenant: &str, patterns: &mut String, to: &mut dyn Visitor) {
    let alternative = |text: &str| {
        let (sign, name) = text.split_at(usize::from(text.starts_with('!')));
        let mut name = name.to_owned();
        to.name(tenant, &mut name, Usage::Lookup);
        format!("{sign}{name}")
    };
    *patterns = patterns.split('|').map(alternative).collect::<Vec<_>>().join("|");
}

#[cfg(test)]
mod tests {
    use only1mcp_files::references::request_message;
    use prost::Message;

    use super::*;

    const ADDRESS: &str = "ann@example.com";

    /// Replaces each address, and notes how it was found.
    #[derive(Default)]
    struct Seen(Vec<String>);

    impl Visitor for Seen {
        fn name(&mut self, tenant: &str, name: &mut String, usage: Usage) {
            if name == ADDRESS {
                self.0.push(format!("{usage:?} in {tenant:?}"));
                "ann".clone_into(name);
            }
        }

        fn definition(&mut self, principal: &mut m::Principal, only_if_missing: bool) {
            self.0.push(format!("definition, only if missing: {only_if_missing}"));
            principal.email = std::mem::replace(&mut principal.id, "ann".to_owned());
        }
    }

    /// Asserts that the request for the address becomes the request for the id, and returns the visits.
    #[track_caller]
    fn visits<Q: Message>(rpc: &str, is_write: bool, request: impl Fn(String) -> Q) -> Vec<String> {
        let message = |name: &str| request_message(rpc, &request(name.to_owned()).encode_to_vec()).unwrap();
        let (mut found, mut seen) = (message(ADDRESS), Seen::default());
        visit(&mut found, is_write, &mut seen);
        assert_eq!(found, message("ann"));
        seen.0
    }

    fn apply(kinds: impl IntoIterator<Item = pb::record::Kind>) -> pb::ApplyRequest {
        let wanted = |kind| pb::WantedRecord {
            record: Some(pb::Record { kind: Some(kind) }),
            only_if_missing: true,
            ..Default::default()
        };
        pb::ApplyRequest { records: kinds.into_iter().map(wanted).collect(), ..Default::default() }
    }

    #[test]
    fn only_single_writes_need_an_existing_person() {
        let name = |name| Some(pb::RecordName { kind: "credential".into(), tenant: "acme".into(), name });
        let delete = |id| pb::DeleteRecordRequest { name: name(id), ..Default::default() };
        assert_eq!(visits("Records/DeleteRecord", true, delete), [r#"Existing in "acme""#]);
        let get = |id| pb::GetRecordRequest { name: name(id), ..Default::default() };
        assert_eq!(visits("Records/GetRecord", false, get), [r#"Lookup in "acme""#]);
        let many = |id| pb::ApplyRequest { delete: Vec::from_iter(name(id)), ..Default::default() };
        assert_eq!(visits("Records/Apply", true, many), [r#"Lookup in "acme""#]);
    }

    #[test]
    fn definitions_come_first_and_records_of_a_change_are_the_callers() {
        let lint = |name: String| {
            let email = if name == ADDRESS { String::new() } else { ADDRESS.to_owned() };
            let grant = m::Grant { id: format!("{name}/viewer"), ..Default::default() };
            let person = m::Principal { id: name, email, ..Default::default() };
            let change = apply([pb::record::Kind::Grant(grant), pb::record::Kind::Principal(person)]);
            pb::LintPolicyRequest { tenant: "acme".into(), change: Some(change) }
        };
        let rpc = pb::policy_methods::LINT_POLICY.name;
        assert_eq!(visits(rpc, false, lint), ["definition, only if missing: true", r#"Lookup in """#]);
    }

    #[test]
    fn a_definition_to_try_is_in_the_tenant_of_the_request() {
        let replay = |name| {
            let filter = [("actor".to_owned(), format!("!{name}|bob"))].into();
            let definition = Some(m::Alert { tenant: "other".into(), filter, ..Default::default() });
            pb::ReplayAlertRequest { tenant: "acme".into(), definition, ..Default::default() }
        };
        assert_eq!(visits(pb::sinks_methods::REPLAY_ALERT.name, false, replay), [r#"Lookup in "acme""#]);
    }

    #[test]
    fn links_relayed_decisions_home_directories_and_forecasts_take_addresses() {
        let link = |principal| {
            let link = m::plain_record::Kind::Link(m::Link { principal, ..Default::default() });
            apply([pb::record::Kind::Plain(m::PlainRecord { kind: Some(link) })])
        };
        assert_eq!(visits("Records/Apply", true, link), [r#"Lookup in """#]);
        let decide = |on_behalf_of| pb::DecideApprovalRequest { on_behalf_of, ..Default::default() };
        assert_eq!(visits("Approvals/DecideApproval", true, decide), [r#"Lookup in """#]);
        let homes = |principal| pb::DeleteHomesRequest {
            principal,
            principal_tenant: "acme".into(),
            ..Default::default()
        };
        assert_eq!(visits("Upstreams/DeleteHomes", true, homes), [r#"Lookup in "acme""#]);
        let forecast = |name| pb::ForecastBudgetsRequest { subjects: vec![name], ..Default::default() };
        assert_eq!(visits("Forecasts/ForecastBudgets", false, forecast), [r#"Lookup in """#]);
    }
}
