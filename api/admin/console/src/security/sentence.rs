//! Says what an audit event records, as a sentence with names.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_client::AdminClient;
use only1mcp_client::audit::Event;
use only1mcp_domain::activity::{KEY_EXPOSED_ACTION, KEY_REFUSED_ACTION, KEY_RESUMED_ACTION};
use only1mcp_domain::audit::{EventActor, EventOutcome};
use only1mcp_domain::ids::SYSTEM_TENANT;
use only1mcp_proto::model::Alert;
use only1mcp_text::visible;
use serde_json::Value;

use super::alert_count::{alerts_of, with_unit};
use crate::names::Names;

/// The last part of an action, in the past tense and as an infinitive.
const VERBS: [(&str, &str, &str); 15] = [
    ("create", "created", "create"),
    ("update", "changed", "change"),
    ("put", "saved", "save"),
    ("delete", "deleted", "delete"),
    ("revoke", "revoked", "revoke"),
    ("rotate", "rotated", "rotate"),
    ("disable", "disabled", "disable"),
    ("close", "closed", "close"),
    ("correct", "corrected", "correct"),
    ("erase", "erased", "erase"),
    ("register", "registered", "register"),
    ("remove", "removed", "remove"),
    ("run", "ran", "run"),
    ("set_enabled", "changed the status of", "change the status of"),
    ("set_status", "changed the status of", "change the status of"),
];

/// Actions whose sentence needs no object, likewise.
const PHRASES: [(&str, &str, &str); 41] = [
    ("api_key.withhold_grant", "withheld a grant from an API key", "withhold a grant from an API key"),
    (
        "admin.tokens.count",
        "received tool definitions or a task result",
        "receive tool definitions or a task result",
    ),
    ("session.open", "opened an MCP session", "open an MCP session"),
    ("session.end", "ended an MCP session", "end an MCP session"),
    ("session.close", "closed an MCP session", "close an MCP session"),
    ("login.renew", "renewed a login", "renew a login"),
    ("login.expire", "finished a login or run", "end a login or run"),
    ("run.start", "started a run", "start a run"),
    ("audit.query", "searched the audit trail", "search the audit trail"),
    ("audit.watch", "followed the audit trail", "follow the audit trail"),
    ("audit.verify", "verified the audit trail", "verify the audit trail"),
    ("audit.export", "exported the audit trail", "export the audit trail"),
    ("admin.pack.export", "exported an evidence pack", "export an evidence pack"),
    ("admin.data.import", "imported data", "import data"),
    ("cost.report", "read costs", "read costs"),
    ("cost.export", "exported costs", "export costs"),
    ("node.start", "started", "start"),
    ("node.stop", "stopped", "stop"),
    ("records.change", "changed records", "change records"),
    ("cluster.form", "formed the cluster", "form the cluster"),
    ("cluster.set_settings", "changed the cluster’s settings", "change the cluster’s settings"),
    ("cluster.restore", "restored the cluster from a backup", "restore the cluster from a backup"),
    ("cluster.recover_unsafe", "forced a recovery without a quorum", "force a recovery without a quorum"),
    ("backup.end_schedule", "ended the backup schedule", "end the backup schedule"),
    ("archive.rotate_key", "rotated the archive key", "rotate the archive key"),
    ("clock.confirm", "confirmed the cluster’s clock", "confirm the cluster’s clock"),
    ("clock.return", "set back the cluster’s clock", "set back the cluster’s clock"),
    ("clock.repair", "repaired the cluster’s clock", "repair the cluster’s clock"),
    ("node.tick", "reported the time", "report the time"),
    ("node.open_incarnation", "opened a journal", "open a journal"),
    ("node.activity", "reported its activity", "report its activity"),
    ("check.record", "recorded the results of control checks", "record the results of control checks"),
    ("subject.add_keys", "added personal data keys", "add personal data keys"),
    ("subject.rewrap", "re-encrypted personal data keys", "re-encrypt personal data keys"),
    ("erasure.want_generation", "requested a new key generation", "request a new key generation"),
    ("erasure.offer_generation", "offered a new key generation", "offer a new key generation"),
    ("erasure.begin_generation", "began a new key generation", "begin a new key generation"),
    ("erasure.adopt_keys", "restored personal data keys", "restore personal data keys"),
    ("audit.set_retention", "changed the audit trail’s retention", "change the audit trail’s retention"),
    ("audit.run_retention", "ran retention", "run retention"),
    ("audit.drop_payloads", "dropped expired audit events", "drop expired audit events"),
];

/// Actions that their last part does not describe, likewise. The resource follows as the object.
const ACTIONS: [(&str, &str, &str); 26] = [
    (
        "lease.confirm",
        "followed the identity provider's groups of",
        "follow the identity provider's groups of",
    ),
    ("lease.warn", "warned that a login is due for", "warn that a login is due for"),
    ("lease.lapse", "paused the identity provider's roles of", "pause the identity provider's roles of"),
    (
        "lease.suspend",
        "recorded that the identity provider refused",
        "record that the identity provider refused",
    ),
    ("node.set_role", "changed the role of", "change the role of"),
    ("node.set_signing_key", "set the signing key of", "set the signing key of"),
    ("node.seal_journal", "closed the journal of", "close the journal of"),
    ("erasure.destroyed", "destroyed old keys on", "destroy old keys on"),
    ("principal.recover_admin", "recovered administrator access for", "recover administrator access for"),
    ("principal.end_sessions", "ended the sessions of", "end the sessions of"),
    ("scim_user.put", "provisioned", "provision"),
    ("scim_user.delete", "deprovisioned", "deprovision"),
    ("subject.erase", "erased the personal data of", "erase the personal data of"),
    ("subject.hold", "changed the legal hold on", "change the legal hold on"),
    ("tenant.purge", "purged", "purge"),
    ("alert.report", "evaluated", "evaluate"),
    ("schedule.request", "requested a run of", "request a run of"),
    ("budget.force_close", "force-closed the allowances of", "force-close the allowances of"),
    ("cost.opening_balance", "added earlier usage to", "add earlier usage to"),
    ("duty.assign", "assigned", "assign"),
    ("duty.advance", "recorded the progress of", "record the progress of"),
    ("upstream.reset", "reset", "reset"),
    ("upstream.claim_home", "claimed a home directory of", "claim a home directory of"),
    ("upstream.delete_homes", "deleted home directories of", "delete home directories of"),
    ("upstream_login.claim", "began a token refresh for", "begin a token refresh for"),
    ("upstream_login.release", "ended a token refresh for", "end a token refresh for"),
];

/// The steps that a person takes with their own credentials, likewise.
const OWN_STEPS: [(&str, &str, &str); 7] = [
    ("credential.pass", "passed a login step", "pass a login step"),
    ("credential.send_code", "requested a code by text message", "request a code by text message"),
    ("credential.accept", "accepted an invitation", "accept an invitation"),
    ("credential.add", "added a second factor", "add a second factor"),
    ("credential.change", "changed their password or backup codes", "change their password or backup codes"),
    ("credential.remove", "removed a login method", "remove a login method"),
    ("credential.finish", "completed a login", "complete a login"),
];

/// Describes events of one tenant, whose people it knows by name.
pub(super) struct Narrator {
    tenant: String,
    names: Names,
    alerts: Vec<Alert>,
}

/// Returns the node that acted for itself. A node also proposes entries for people, who then are the actors.
pub(super) fn acting_node(actor: &EventActor) -> Option<&str> {
    let node = actor.via.strip_prefix("node:")?;
    let is_person = !actor.id.is_empty()
        && (actor.tenant != SYSTEM_TENANT || actor.id.strip_prefix("node-") != Some(node));
    (!is_person).then_some(node)
}

/// Returns a field of the changed record, as it is after the change, or was before its deletion.
fn state(event: &Event, field: &str) -> String {
    let json = event.content.after_state.as_ref().or(event.content.before_state.as_ref());
    let record: Value = json.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default();
    record.get(field).and_then(Value::as_str).unwrap_or_default().to_owned()
}

/// Returns the id of the principal that an event is about, other than as its actor.
fn subject(event: &Event) -> String {
    match event.content.resource.kind.as_str() {
        "principal" => event.content.resource.id.clone(),
        "approval" => event.detail("principal").to_owned(),
        "grant" | "api_key" => state(event, "principal"),
        _ => String::new(),
    }
}

fn code(text: &str) -> Markup {
    html! { code { (visible(text)) } }
}

impl Narrator {
    pub(super) async fn new(admin: &AdminClient, tenant: &str, events: &[Event]) -> Self {
        let mut ids = BTreeSet::new();
        for event in events {
            ids.extend([event.content.actor.id.clone(), subject(event)]);
            ids.extend(event.content.impersonator.as_ref().map(|by| by.id.clone()));
            ids.extend(event.record.origin.as_ref().map(|origin| origin.principal.clone()));
        }
        ids.remove("");
        let has_alerts = events.iter().any(|event| event.content.resource.kind == "alert");
        let alerts = if has_alerts {
            Box::pin(alerts_of(admin, tenant)).await.unwrap_or_default()
        } else {
            Vec::new()
        };
        Self { tenant: tenant.to_owned(), names: Names::fetch(admin, tenant, ids).await, alerts }
    }

    /// Returns the title of an alert's notification, and its count if the unit is known. Empty for other events.
    pub(super) fn alert(&self, event: &Event) -> String {
        let (resource, title) = (&event.content.resource, event.detail("title"));
        if resource.kind != "alert" {
            return String::new();
        }
        let alert = self
            .alerts
            .iter()
            .find(|alert| alert.id == resource.id && alert.created_at_ms <= event.content.log_time.0);
        match alert.zip(event.detail("count").parse::<u64>().ok()) {
            Some((alert, count)) => format!("{title} · {}", with_unit(alert, event.detail("subject"), count)),
            None => title.to_owned(),
        }
    }

    /// Returns a name. Only people of this tenant have one: another tenant may use the same id.
    pub(super) fn name<'a>(&'a self, tenant: &str, id: &'a str) -> &'a str {
        if tenant == self.tenant { self.names.text(id) } else { id }
    }

    fn person(&self, tenant: &str, id: &str) -> Markup {
        html! {
            strong title=(id) { bdi { (visible(self.name(tenant, id))) } }
            @if tenant != self.tenant { @if tenant == "system" { " (operator)" } @else { " (of " (tenant) ")" } }
        }
    }

    pub(super) fn actor(&self, actor: &EventActor) -> Markup {
        match acting_node(actor) {
            Some("0") => html! { "The cluster" },
            Some(node) => html! { "Node " (node) },
            None => self.person(&actor.tenant, &actor.id),
        }
    }

    pub(super) fn sentence(&self, event: &Event) -> Markup {
        if let Some(sentence) = self.without_actor(event) {
            return sentence;
        }
        let content = &event.content;
        let actor = html! {
            @if let Some(by) = &content.impersonator { (self.actor(by)) ", acting as " (self.actor(&content.actor)) "," }
            @else { (self.actor(&content.actor)) }
        };
        let (past, infinitive, object) = self.predicate(event);
        let is_done = content.outcome == EventOutcome::Success;
        html! { (actor) " " @if is_done { (past) } @else { "tried to " (infinitive) } " " (object) }
    }

    /// Describes the events whose actor, a node, only reports them.
    fn without_actor(&self, event: &Event) -> Option<Markup> {
        let content = &event.content;
        let (id, is_done) = (content.resource.id.as_str(), content.outcome == EventOutcome::Success);
        if let Some((_, past, infinitive)) =
            OWN_STEPS.into_iter().find(|(known, ..)| *known == content.action.as_str())
        {
            let person = self.person(&self.tenant, id);
            return Some(html! { (person) " " @if is_done { (past) } @else { "tried to " (infinitive) } });
        }
        Some(match content.action.as_str() {
            "credential.fail" => html! { (self.person(&self.tenant, id)) " failed a login step" },
            "call.complete" => html! {
                @if let Some(origin) = &event.record.origin {
                    (self.person(&origin.principal_tenant, &origin.principal)) "’s call to " (code(&origin.item))
                } @else { "The call" }
                @match content.outcome {
                    EventOutcome::Success => { " succeeded" },
                    EventOutcome::Failure => { " failed" },
                    EventOutcome::Denied => { " was withheld" },
                    EventOutcome::Unknown => { " has no known result" },
                }
            },
            "authenticate" => html! { "Authentication failed" },
            "login.create" => {
                html! { (self.person(&self.tenant, id)) @if is_done { " logged in" } @else { " failed to log in" } }
            }
            "tool_pin.see" => html! { "Upstream " (code(id)) " listed new or changed definitions" },
            "admin.review.open" => html! { "Access review " (code(id)) " opened" },
            "admin.review.remind" => html! { "The reviewers of " (code(id)) " were reminded" },
            "admin.review.close" => html! { "Access review " (code(id)) " closed" },
            "admin.review.outcome" => html! {
                "Access review " (code(id)) " recorded grant " (code(event.detail("grant"))) " as "
                (event.detail("outcome").replace('_', " "))
            },
            "alert.raise" => html! { "Alert " (code(id)) " fired" },
            "alert.repeat" => html! { "Alert " (code(id)) " is still firing" },
            "alert.resolve" => html! { "Alert " (code(id)) " resolved" },
            "budget.overrun" => html! {
                "A call overran its hold on " (code(event.detail("account_limit")))
                @if !event.detail("unknown_fields").is_empty() { ", with the unknown fields " (code(event.detail("unknown_fields"))) }
            },
            action if action.starts_with("budget.") && !event.detail("percent").is_empty() => html! {
                "Limit " (code(event.detail("account_limit"))) " reached " (event.detail("percent")) "%"
            },
            _ => return None,
        })
    }

    /// Returns the verb in the past tense and as an infinitive, and its object.
    fn predicate(&self, event: &Event) -> (&'static str, &'static str, Markup) {
        let (action, resource) = (event.content.action.as_str(), &event.content.resource);
        let subject = subject(event);
        let whom = |preposition: &str| html! { @if !subject.is_empty() { (preposition) (self.person(&self.tenant, &subject)) } };
        let wanted = || html! { (code(event.detail("name"))) };
        let role = state(event, "role");
        let tested = event.detail("asked").strip_prefix(only1mcp_domain::activity::AuditRead::UNSAVED_TEST);
        if let Some(tested) =
            tested.filter(|_| matches!(action, "admin.upstream.test" | "admin.sink.test" | "audit.query"))
        {
            return ("tested the unsaved", "test the unsaved", code(tested));
        }
        match action {
            KEY_REFUSED_ACTION => return ("used key", "use key", code(&resource.id)),
            "incident.put" if event.detail("step") == "open" => {
                return ("opened incident", "open incident", code(&resource.id));
            }
            "incident.put" if event.detail("step") == "close" => {
                return ("closed incident", "close incident", code(&resource.id));
            }
            KEY_EXPOSED_ACTION => return ("exposed the key", "expose the key", code(&resource.id)),
            KEY_RESUMED_ACTION => return ("used the idle key", "use the idle key", code(&resource.id)),
            "admin.control.change" | "admin.control.unmet" => {
                let status = event.detail("status").replace("none", "not checked").replace('_', " ");
                return ("reported check", "report check", html! { (code(&resource.id)) " as " (status) });
            }
            "admin.control.summary" => {
                return ("checked the controls", "check the controls", Markup::default());
            }
            "admin.control.stop" => {
                return ("stopped checking controls", "stop checking controls", Markup::default());
            }
            "upstream_login.create" => {
                return ("connected an account to", "connect an account to", code(&resource.id));
            }
            "upstream_login.end" => {
                return ("disconnected an account from", "disconnect an account from", code(&resource.id));
            }
            "credential.reset" => {
                let (past, infinitive) = reset_verb(event);
                return (past, infinitive, whom(""));
            }
            "tools/call" => return ("called", "call", code(&resource.id)),
            "models/call" => return ("called model", "call model", code(&resource.id)),
            "prompts/get" => return ("got prompt", "get prompt", code(&resource.id)),
            "resources/read" => return ("read", "read", code(&resource.id)),
            "grant.create" | "grant.put" if !role.is_empty() => {
                return ("granted role", "grant role", html! { (code(&role)) (whom(" to ")) });
            }
            "grant.revoke" | "admin.grant.revoke" if !role.is_empty() => {
                return ("revoked role", "revoke role", html! { (code(&role)) (whom(" from ")) });
            }
            "review.start" => return ("started access review", "start access review", code(&resource.id)),
            "review.end" => return ("closed access review", "close access review", code(&resource.id)),
            "review.keep" => return ("kept grants in", "keep grants in", code(&resource.id)),
            "review.revoke" => return ("revoked grants in", "revoke grants in", code(&resource.id)),
            "approval.ask" => return ("requested approval for", "request approval for", wanted()),
            "approval.break_glass" => {
                return ("took emergency access to", "take emergency access to", wanted());
            }
            "approval.approve" => {
                return ("approved", "approve a request", html! { (wanted()) (whom(" for ")) });
            }
            "approval.refuse" => return ("refused", "refuse a request", html! { (wanted()) (whom(" to ")) }),
            "approval.end" => {
                return ("ended the approval of", "end an approval", html! { (wanted()) (whom(" for ")) });
            }
            _ if resource.kind == "recording" => {
                return ("read the recording of call", "read the recording of call", code(&resource.id));
            }
            _ if resource.kind == "rpc" => return ("used", "use", code(&resource.id)),
            _ => {}
        }
        if let Some((_, past, infinitive)) = PHRASES.into_iter().find(|(known, ..)| *known == action) {
            return (past, infinitive, Markup::default());
        }
        let label = Some(state(event, "label"))
            .filter(|label| label != only1mcp_domain::free_text::OMITTED)
            .unwrap_or_default();
        let object = match resource.kind.as_str() {
            "principal" => whom(""),
            "api_key" => {
                html! { "key " @if label.is_empty() { (code(&resource.id)) } @else { "“" bdi { (visible(&label)) } "”" } (whom(" of ")) }
            }
            "duty" => html! { "job " (code(&resource.id)) },
            kind => html! { (kind.replace('_', " ")) " " (code(&resource.id)) },
        };
        let verb = action.rsplit('.').next().unwrap_or_default();
        let phrase = ACTIONS.into_iter().find(|(known, ..)| *known == action);
        match (switched(event), phrase.or_else(|| VERBS.into_iter().find(|(known, ..)| *known == verb))) {
            (Some(true), _) => ("enabled", "enable", object),
            (Some(false), _) => ("disabled", "disable", object),
            (None, Some((_, past, infinitive))) => (past, infinitive, object),
            (None, None) => ("performed", "perform", html! { (code(action)) " on " (object) }),
        }
    }
}

/// Returns a flag of the changed record, before and after the change.
fn flag_change(event: &Event, field: &str) -> Option<(bool, bool)> {
    let flag =
        |json: &Option<String>| serde_json::from_str::<Value>(json.as_ref()?).ok()?.get(field)?.as_bool();
    Some((flag(&event.content.before_state)?, flag(&event.content.after_state)?))
}

/// Invitations, unlocks and resets share one action, and their events do not always show which one it was.
fn reset_verb(event: &Event) -> (&'static str, &'static str) {
    match flag_change(event, "invited") {
        Some((false, true)) => ("invited", "invite"),
        Some((true, true)) => ("reinvited or unlocked", "reinvite or unlock"),
        Some((_, false)) => ("unlocked or reset", "unlock or reset"),
        None => ("invited, unlocked or reset", "invite, unlock or reset"),
    }
}

/// Returns the new value of the record's `enabled`, if the event changed it.
fn switched(event: &Event) -> Option<bool> {
    let (before, after) = flag_change(event, "enabled")?;
    (before != after).then_some(after)
}
