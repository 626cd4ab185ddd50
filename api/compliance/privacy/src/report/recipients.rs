//! The systems outside the cluster that get a tenant's data.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Recipient, Sink, Transport, Upstream};
use only1mcp_domain::redact;
use only1mcp_proto::admin::privacy_report::Section;

use super::inventory::{Inventory, class_text};
use super::render::{joined, section, yes_no};

/// Returns an address without its secrets; empty for what is no URL.
fn address(url: &str) -> String {
    if url.contains("://") { redact::address(url) } else { String::new() }
}

fn personal_data(sink: &Sink) -> &'static str {
    match sink.personal.as_str() {
        "clear" => "with names and addresses",
        "pseudonym" => "with pseudonyms",
        _ => "with ids, without names and addresses",
    }
}

impl Inventory<'_> {
    pub(super) fn upstreams_section(&self) -> Section {
        let activities = self.activities();
        let row = |upstream: &Upstream| {
            let place = match &upstream.transport {
                Transport::Http { .. } => upstream.urls().map(address).collect::<Vec<_>>().join(", "),
                Transport::Stdio { .. } => "a process on the nodes".to_owned(),
            };
            let agreement = self.state.agreement_for(self.tenant, Recipient::Upstream(upstream), self.now);
            let covering = activities.iter().filter(|activity| activity.covers(&upstream.id));
            [
                upstream.id.to_string(),
                if upstream.enabled { place } else { format!("{place} (disabled)") },
                yes_no(upstream.is_encrypted_in_transit()),
                joined(self.declared_classes(upstream).into_iter().map(class_text)),
                yes_no(upstream.handling.has_caller_headers() || upstream.is_personal()),
                agreement.map(|agreement| agreement.party.clone()).unwrap_or_default(),
                joined(covering.map(|activity| &activity.id)),
            ]
        };
        let columns = [
            "Upstream",
            "Address",
            "Encrypted or local",
            "Declared data",
            "Learns the caller",
            "Agreement with",
            "Activities",
        ];
        let note =
            "Each gets the arguments of its calls. Their results go to the caller's client and its model.";
        section(
            ("upstreams", "Recipients: upstreams"),
            note,
            columns,
            self.upstreams.iter().copied().map(row),
        )
    }

    /// Returns the enabled sinks that get the tenant's events: its own, and those of the operators.
    pub(super) fn sinks(&self) -> Vec<Sink> {
        let (sinks, system) = (&self.state.plain.sinks, TenantId::system());
        let is_named = |named: &String| named == "*" || named == self.tenant.as_str();
        let of_operators = of_tenant(sinks, &system)
            .filter(|sink| !self.tenant.is_system() && sink.tenants.iter().any(is_named));
        of_tenant(sinks, self.tenant).chain(of_operators).filter(|sink| sink.enabled).cloned().collect()
    }

    /// Returns a sink's id, unless it is one of the operators'. INVARIANT: P7
    pub(super) fn sink_name(&self, sink: &Sink) -> String {
        if sink.tenant == *self.tenant { sink.id.to_string() } else { "of the operators".to_owned() }
    }

    pub(super) fn recipients_section(&self) -> Section {
        let (records, tenant) = (&self.state.plain, self.tenant);
        let mut rows: Vec<[String; 6]> = self.sinks().iter().map(|sink| self.sink_row(sink)).collect();
        let mut add = |kind: &str, id: &str, url: &str, data: &str| {
            rows.push([kind, id, address(url).as_str(), data, "", ""].map(str::to_owned));
        };
        for checker in of_tenant(&records.checkers, tenant) {
            add("checker", checker.id.as_str(), &checker.url, "The content of inspected calls");
        }
        for webhook in of_tenant(&self.state.webhooks, tenant).filter(|webhook| webhook.enabled) {
            add("webhook", webhook.id.as_str(), &webhook.url, "Budget events, with ids");
        }
        for provider in of_tenant(&records.providers, tenant).filter(|provider| provider.enabled) {
            let urls = [&provider.issuer, &provider.metadata_url, &provider.authorize_url, &provider.server];
            if let Some(url) = urls.into_iter().find(|url| !url.is_empty()) {
                add("identity provider", provider.id.as_str(), url, "Logins");
            }
        }
        for sender in of_tenant(&records.senders, tenant) {
            add("sender", sender.id.as_str(), &sender.url, "Email addresses or phone numbers, and messages");
        }
        let columns = ["Kind", "Recipient", "Address", "Data", "Region", "Kept"];
        let note = "Erasure and retention in the gateway do not reach their copies.";
        section(("recipients", "Recipients: other systems"), note, columns, rows)
    }

    fn sink_row(&self, sink: &Sink) -> [String; 6] {
        let is_own = sink.tenant == *self.tenant;
        let mut schedules = of_tenant(&self.state.plain.schedules, &sink.tenant);
        let has_reports =
            schedules.any(|one| one.enabled && one.sinks.iter().any(|id| id == sink.id.as_str()));
        let data = match sink.form() {
            "reports" => "Files".to_owned(),
            "costs" => "Cost records, with ids".to_owned(),
            _ if sink.kind().takes_trail() => format!("Audit events, {}", personal_data(sink)),
            _ => format!("Notifications, {}", personal_data(sink)),
        };
        [
            format!("sink ({})", sink.kind().name()),
            self.sink_name(sink),
            if is_own { address(&sink.url) } else { String::new() },
            if has_reports { format!("{data}; scheduled reports") } else { data },
            sink.region.clone(),
            if sink.retention_days == 0 { String::new() } else { format!("{} days", sink.retention_days) },
        ]
    }
}
