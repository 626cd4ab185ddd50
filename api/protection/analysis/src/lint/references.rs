//! Lists what a record refers to, by the markers in the `.proto` files.

use std::collections::BTreeSet;

use only1mcp_domain::model::{AnyRecord, AttributionTarget, Glob, Permission};
use only1mcp_files::references::{self, Reference};
use only1mcp_files::{Kind, all_kinds};
use only1mcp_proto::markers::Target;

/// Deletions do not warn about these: keys and grants are too many, and an incident describes the past.
const NOT_RECHECKED: [&str; 3] = ["api_key", "grant", "incident"];

fn checked_targets(kind: &Kind) -> impl Iterator<Item = Target> {
    let markers = kind.references().iter().map(|(_, markers)| markers);
    let targets = markers.flat_map(|one| [one.target.filter(|_| one.is_checked), one.key_target]).flatten();
    targets.filter(|target| !matches!(target, Target::Nothing | Target::Author))
}

/// The kinds whose references are checked when something is deleted.
pub(super) fn referring_kinds() -> impl Iterator<Item = &'static Kind> {
    all_kinds()
        .filter(|kind| !NOT_RECHECKED.contains(&kind.info.name) && checked_targets(kind).next().is_some())
}

/// Whether other records can name one of this kind.
pub(super) fn is_referable(kind: &str) -> bool {
    referring_kinds().flat_map(checked_targets).any(|target| match target {
        Target::Record(named) => named == kind,
        Target::EventFilter => kind == "budget",
        Target::Group => kind == "scim_group",
        _ => false,
    })
}

/// What a name must be.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Referent<'r> {
    Upstream,
    /// A record of this kind, in the same tenant.
    Record(&'static str),
    SharedUpstream,
    UpstreamOrServer,
    /// A rule of any kind, as events and approvals name it.
    Rule,
    Role,
    Principal,
    /// A principal of the tenant, or an operator.
    Actor,
    Project,
    CostCenter,
    Team,
    Model,
    Tenant,
    /// A group of this identity provider.
    Group(&'r str),
}

#[derive(Default)]
pub(super) struct References<'r> {
    pub(super) tools: BTreeSet<Glob>,
    pub(super) names: BTreeSet<(Referent<'r>, String)>,
}

impl<'r> References<'r> {
    pub(super) fn of(record: &'r AnyRecord) -> Self {
        let (mut all, name) = (Self::default(), record.name().kind);
        let has_any = all_kinds().any(|kind| kind.name == name && checked_targets(kind).next().is_some());
        let Some(mut message) = has_any.then(|| references::stored_message(record)).flatten() else {
            return all;
        };
        let group = Referent::Group(if let AnyRecord::Provider(one) = record { one.id.as_str() } else { "" });
        references::visit(&mut message, &mut |found| {
            if let Some(target) = found.markers.key_target {
                all.add_reference(target, found.key, &found, group);
            }
            if found.markers.is_checked {
                all.add_reference(found.target, found.name, &found, group);
            }
        });
        all
    }

    fn add_reference(&mut self, target: Target, name: &str, found: &Reference<'_>, group: Referent<'r>) {
        match target {
            Target::Record("upstream") => self.add(Referent::Upstream, [name]),
            Target::Record("role") => self.add(Referent::Role, [name]),
            Target::Record("principal") => self.add(Referent::Principal, [name]),
            Target::Record("project") => self.add(Referent::Project, [name]),
            Target::Record("tenant") => self.add(Referent::Tenant, [name]),
            Target::Record(kind) => self.add(Referent::Record(kind), [name]),
            Target::Actor => self.add(Referent::Actor, [name]),
            Target::SharedUpstream => self.add(Referent::SharedUpstream, [name]),
            Target::UpstreamOrServer => self.add(Referent::UpstreamOrServer, [name]),
            Target::Model => self.add(Referent::Model, [name]),
            Target::CostCenter => self.add(Referent::CostCenter, [name]),
            Target::Team => self.add(Referent::Team, [name]),
            Target::Group => self.add(group, [name]),
            Target::Tool => self.patterns([name]),
            Target::ToolList => self.patterns(name.split_whitespace()),
            Target::OwnTool => self.patterns([format!("{}__{name}", references::text(found.siblings, "id"))]),
            Target::NewTool => self.add(Referent::Upstream, name.split_once("__").map(|(id, _)| id)),
            Target::Permission => {
                self.tools.extend(Permission::parse(name).as_ref().and_then(Permission::pattern).cloned());
            }
            Target::AttributionId => {
                if let Some(AttributionTarget::Project(id)) = AttributionTarget::parse(name) {
                    self.add(Referent::Project, [id]);
                }
            }
            // The names in a filter over several tenants can be of any of them, and are not checked.
            Target::EventFilter if found.siblings.has_field_by_name("tenants") => {}
            Target::EventFilter => self.filter(found.key, name),
            // `known.rs` checks these.
            Target::DeclaredModel => {}
            Target::Author | Target::GrantId | Target::RecordName | Target::CostValue | Target::Nothing => {}
        }
    }

    /// An empty name or a wildcard refers to nothing in particular.
    fn add<'n>(&mut self, referent: Referent<'r>, names: impl IntoIterator<Item = &'n str>) {
        let names = names.into_iter().filter(|name| !name.is_empty() && !name.contains('*'));
        self.names.extend(names.map(|name| (referent, name.to_owned())));
    }

    fn patterns(&mut self, tools: impl IntoIterator<Item = impl AsRef<str>>) {
        self.tools.extend(tools.into_iter().filter_map(|text| Glob::new(text).ok()));
    }

    fn filter(&mut self, field: &str, text: &str) {
        let names = text.strip_prefix('!').unwrap_or(text).split('|').map(str::trim);
        match field {
            "actor" | "impersonator" | "principal" => self.add(Referent::Actor, names),
            "upstream" => self.add(Referent::Upstream, names),
            "project" => self.add(Referent::Project, names),
            "cost_center" => self.add(Referent::CostCenter, names),
            "team" => self.add(Referent::Team, names),
            "rule" => self.add(Referent::Rule, names),
            "model" => self.add(Referent::Model, names),
            "budget" => self.add(Referent::Record("budget"), names),
            "item" | "tool" => self.patterns(names.filter(|name| name.contains("__"))),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deletions_recheck_the_kinds_that_have_references() {
        let is_referring = |name| referring_kinds().any(|kind| kind.name == name);
        let referring = "tenant role restriction deny budget price metering access_offer access_review agreement alert \
            attribution catalogue data_declaration decoy framework inspection_exemption inspection_rule login_policy \
            mask model_alias processing_activity provider recording_rule schedule sink tool_label virtual_server";
        assert_eq!(referring.split(' ').find(|name| !is_referring(*name)), None);
        assert_eq!(
            ["principal", "link", "webhook", "incident"].into_iter().find(|name| is_referring(*name)),
            None
        );
        let referable = "upstream virtual_server role principal project sink checker budget schedule inspection_rule scim_group";
        assert_eq!(referable.split(' ').find(|name| !is_referable(name)), None);
        assert_eq!(["api_key", "grant", "note"].into_iter().find(|name| is_referable(name)), None);
    }
}
