//! What a tenant processes, where, and for how long: the sections that both reports have.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::audit::RetentionClass;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::RECORDING_RETENTION_MS_DEFAULT;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{DataClass, NodeRole, ProcessingActivity, Upstream};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_files::values::exact_duration_text;
use only1mcp_proto::admin as pb;
use pb::privacy_report::Section;

use super::render::{joined, section, yes_no};

/// What the reports are made from.
pub struct Inventory<'a> {
    pub state: &'a State,
    pub tenant: &'a TenantId,
    pub now: TimestampMs,
    /// The tenant's own upstreams, and the shared ones that it may use.
    pub upstreams: Vec<&'a Upstream>,
    /// The current results of the control checks.
    pub checks: &'a [pb::ControlCheck],
}

pub(super) fn class_text(class: DataClass) -> &'static str {
    match class {
        DataClass::Health => "health data (article 9)",
        DataClass::Personal => "personal data",
    }
}

impl<'a> Inventory<'a> {
    pub(super) fn report(
        &self,
        title: &str,
        notice: &str,
        gaps: Vec<String>,
        sections: Vec<Section>,
    ) -> pb::PrivacyReport {
        pb::PrivacyReport {
            title: title.to_owned(),
            tenant: self.tenant.to_string(),
            at_ms: self.now.0,
            notice: notice.to_owned(),
            gaps,
            sections,
        }
    }

    pub(super) fn activities(&self) -> Vec<&'a ProcessingActivity> {
        of_tenant(&self.state.plain.processing_activities, self.tenant).collect()
    }

    /// Returns the classes of the declarations that can cover a tool of the upstream.
    pub(super) fn declared_classes(&self, upstream: &Upstream) -> BTreeSet<DataClass> {
        let covering = self
            .state
            .data_declarations(self.tenant)
            .filter(|one| one.tools.iter().any(|tools| tools.can_match_items_of(&upstream.id)));
        covering.map(|one| one.data_class).collect()
    }

    /// Returns the region to which the tenant is restricted. One without a key is not enforced.
    pub(super) fn data_region(&self) -> Option<&'a str> {
        let tenant = &self.state.tenants.get(self.tenant)?.value;
        (tenant.key.is_some() && !tenant.data_region.is_empty()).then_some(tenant.data_region.as_str())
    }

    /// Returns the sections that every report has.
    pub(super) fn sections(&self) -> Vec<Section> {
        vec![
            self.activities_section(),
            self.declarations_section(),
            self.upstreams_section(),
            self.recipients_section(),
            self.regions_section(),
            self.stored_section(),
            self.measures_section(),
        ]
    }

    fn activities_section(&self) -> Section {
        let row = |activity: &ProcessingActivity| {
            let upstreams = self.upstreams.iter().filter(|upstream| activity.covers(&upstream.id));
            let classes: BTreeSet<DataClass> =
                upstreams.flat_map(|upstream| self.declared_classes(upstream)).collect();
            let gateway = activity.gateway.then_some("the gateway");
            [
                activity.id.to_string(),
                activity.purpose.clone(),
                activity.legal_basis.clone(),
                activity.controller.clone(),
                activity.contact.clone(),
                joined(&activity.data_subjects),
                joined(&activity.data_categories),
                joined(classes.into_iter().map(class_text)),
                joined(gateway.into_iter().chain(activity.upstreams.iter().map(String::as_str))),
                joined(&activity.recipients),
                activity.transfers.clone(),
                activity.retention.clone(),
            ]
        };
        let columns = [
            "Activity",
            "Purpose",
            "Legal basis",
            "Controller",
            "Contact",
            "Data subjects",
            "Data categories",
            "Declared data",
            "Systems",
            "Other recipients",
            "Transfers",
            "Retention",
        ];
        let note = "As administrators have entered them. The declared data comes from the data declarations.";
        section(("activities", "Purposes"), note, columns, self.activities().into_iter().map(row))
    }

    fn declarations_section(&self) -> Section {
        let rows = self.state.data_declarations(self.tenant).map(|one| {
            [
                one.id.to_string(),
                class_text(one.data_class).to_owned(),
                joined(&one.tools),
                joined(&one.except_tools),
                yes_no(!(one.subject_arguments.is_empty() && one.subject_results.is_empty())),
                joined(&one.purposes),
                yes_no(one.require_purpose),
            ]
        });
        let columns =
            ["Declaration", "Data", "Tools", "Except", "Access report", "Purposes", "Purpose required"];
        let note =
            "Tools that carry the data of customers or patients. An access report needs the subject's id.";
        section(("declarations", "Declared data"), note, columns, rows)
    }

    fn stored_section(&self) -> Section {
        let days = &self.state.retention.days;
        let row = |data: &str, content: &str, kept: &str| [data, content, kept].map(str::to_owned);
        let account = "Name, email address, attributes, roles, keys, second factors and SCIM profile";
        let mut rows = vec![row("Accounts", account, "until the account is deleted")];
        for class in RetentionClass::ALL {
            let content = "Who did what and when, with IP address, its country if known, and user agent";
            let data = format!("Audit events: {}", class.name());
            rows.push(row(&data, content, &format!("{} days", days.of(class))));
        }
        let kept = if days.costs == 0 { "unlimited".to_owned() } else { format!("{} days", days.costs) };
        rows.push(row("Cost records", "Caller, tool, project, usage and cost of calls", &kept));
        for rule in of_tenant(&self.state.plain.recording_rules, self.tenant) {
            let parts = if rule.only.is_empty() { "arguments and result" } else { rule.only.as_str() };
            let ms = if rule.retention_ms == 0 { RECORDING_RETENTION_MS_DEFAULT } else { rule.retention_ms };
            let content = format!("The {parts} of calls of {}", rule.tools);
            rows.push(row(&format!("Recordings: {}", rule.id), &content, &exact_duration_text(ms)));
        }
        let note = "A legal hold extends these periods. Erasure makes a person's encrypted data unreadable; ids remain.";
        section(("stored", "Data that the gateway stores"), note, ["Data", "Content", "Kept"], rows)
    }

    fn regions_section(&self) -> Section {
        let mut nodes: BTreeMap<&str, usize> = BTreeMap::new();
        for node in self.state.nodes.values().filter(|node| node.value.role != NodeRole::Removed) {
            *nodes.entry(node.value.region.as_str()).or_default() += 1;
        }
        let rows = nodes.into_iter().map(|(region, count)| {
            let role = match self.data_region() {
                Some(own) if own != region => "Stores ids and encrypted personal data, and serves no calls",
                _ => "Serves calls, and can decrypt personal data",
            };
            let region = if region.is_empty() { "not stated" } else { region };
            [region.to_owned(), count.to_string(), role.to_owned()]
        });
        let note = "The regions that nodes are configured with. Backups and the archive can be elsewhere.";
        section(("regions", "Locations"), note, ["Region", "Nodes", "Role"], rows)
    }

    fn measures_section(&self) -> Section {
        let rows = self
            .checks
            .iter()
            .map(|check| [check.title.clone(), check.status.replace('_', " "), check.finding.clone()]);
        let note = "The gateway's own checks of its configuration and audit trail (article 32).";
        section(("measures", "Security measures"), note, ["Measure", "Status", "Finding"], rows)
    }
}
