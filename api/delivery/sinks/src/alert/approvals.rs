//! Feeds the alerts on pending approvals and break-glass access. Each approval is one alert instance; call arguments
//! are never included.

use std::borrow::Cow;

use jiff::SignedDuration;
use only1mcp_cluster::PersonalPort;
use only1mcp_domain::audit::{AuditEvent, EventOutcome};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Alert, AlertInstance, AlertSource, Approval, ApprovalStatus, ApprovalSubject};
use only1mcp_domain::{State, limits};

use super::rule;
use super::tracker::InstanceTracker;
use crate::form::{Json as _, Notice, parsed, time};
use crate::selection::Selection;

/// An approval, read from its record or from one of its events.
struct ApprovalFields<'a> {
    state: &'a State,
    tenant: &'a TenantId,
    id: &'a str,
    asker: &'a str,
    wanted: &'a str,
    item: &'a str,
    rule: &'a str,
    reason: &'a str,
    for_ms: u64,
    at_ms: u64,
    ends_at_ms: u64,
}

impl<'a> ApprovalFields<'a> {
    fn of_record(state: &'a State, approval: &'a Approval) -> Self {
        Self {
            state,
            tenant: &approval.tenant,
            id: approval.id.as_str(),
            asker: approval.principal.as_str(),
            wanted: approval.wanted.kind(),
            item: approval.recorded_name(),
            rule: approval.rule.as_str(),
            reason: &approval.reason,
            for_ms: approval.for_ms,
            at_ms: approval.asked_at.0,
            ends_at_ms: approval.ends_at.0,
        }
    }

    fn of_event(state: &'a State, event: &'a AuditEvent) -> Self {
        let (detail, after) =
            (|name| event.detail(name).unwrap_or_default(), parsed(&*event.field("after_state")));
        let number = |path| after.at(path).as_u64().unwrap_or(0);
        Self {
            state,
            tenant: &event.tenant,
            id: &event.resource.id,
            asker: detail("principal"),
            wanted: detail("wanted"),
            item: detail("name"),
            rule: detail("rule"),
            reason: detail("why"),
            for_ms: number("/for_ms"),
            at_ms: event.log_time.0,
            ends_at_ms: number("/ends_at_ms"),
        }
    }

    /// See [`AlertSource::APPROVAL_FIELDS`].
    fn field(&self, name: &str) -> Cow<'a, str> {
        match name {
            "tenant" => self.tenant.as_str().into(),
            "approval" => self.id.into(),
            "actor" => self.asker.into(),
            "wanted" => self.wanted.into(),
            "item" => self.item.into(),
            "rule" => self.rule.into(),
            "reason" => self.reason.into(),
            "terms" if self.wanted == "budget" => {
                format!("Until the budget's period ends. The reason given: {}", self.reason).into()
            }
            "terms" if self.for_ms == 0 => "One call. Its arguments are shown to approvers.".into(),
            "terms" => {
                let lasts = SignedDuration::from_millis(self.for_ms.cast_signed());
                format!("For {lasts:#}. The reason given: {}", self.reason).into()
            }
            "until" => time(self.ends_at_ms).into(),
            "link" => {
                let id = RecordId::new(self.id).ok();
                id.and_then(|id| self.state.approval_link(self.tenant, &id)).unwrap_or_default().into()
            }
            _ => "".into(),
        }
    }

    fn is_among(&self, personal: &dyn PersonalPort, selection: &Selection) -> bool {
        selection.holds(|name| personal.reveal(self.state, self.tenant, &self.field(name)).into())
    }

    fn subject(&self, alert: &Alert) -> String {
        rule::subject(alert, &|name| self.field(name))
    }

    fn instance(&self, alert: &Alert, index: u64) -> AlertInstance {
        AlertInstance { count: 1, ..rule::instance(alert, &|name| self.field(name), index, self.at_ms) }
    }
}

/// Reports the unresolved approvals in `state` to the tracker. Pending ones start firing here, including those older
/// than the alert.
pub(super) fn follow(
    personal: &dyn PersonalPort,
    tracker: &mut InstanceTracker,
    state: &State,
    selection: &Selection,
) {
    let alert = tracker.alert.clone();
    let all: Vec<&Approval> = if alert.tenants.is_empty() {
        state.approvals(&alert.tenant).collect()
    } else {
        state.plain.approvals.values().map(|record| &record.value).collect()
    };
    let is_of_glass = alert.watch() == AlertSource::BreakGlass;
    let lasts = |approval: &&Approval| match approval.wanted {
        ApprovalSubject::BreakGlass(_) => is_of_glass,
        _ => !is_of_glass && approval.status == ApprovalStatus::Waiting,
    };
    let lasting = all.into_iter().filter(lasts).map(|approval| ApprovalFields::of_record(state, approval));
    let mut subjects = Vec::new();
    for asked in lasting.filter(|asked| asked.is_among(personal, selection)) {
        let subject = asked.subject(&alert);
        if !is_of_glass && !tracker.open.contains_key(&subject) && tracker.open.len() < tracker.instances_max
        {
            tracker.begin(asked.instance(&alert, state.chain.index.0));
        }
        subjects.push(subject);
    }
    tracker.keep_open(subjects);
}

pub(super) fn is_step(event: &AuditEvent) -> bool {
    event.action.starts_with("approval.") && event.outcome == EventOutcome::Success
}

/// Break-glass fires on its event, because the elevation may expire before the state is next read.
pub(super) fn observe(
    personal: &dyn PersonalPort,
    tracker: &mut InstanceTracker,
    state: &State,
    selection: &Selection,
    event: &AuditEvent,
    index: u64,
) {
    let asked = ApprovalFields::of_event(state, event);
    let (subject, approver) = (asked.subject(&tracker.alert), event.field("details.approver"));
    let (outcome, sentence) = match event.action.as_str() {
        "approval.break_glass" => {
            let is_new =
                tracker.alert.watch() == AlertSource::BreakGlass && !tracker.open.contains_key(&subject);
            if is_new && asked.is_among(personal, selection) {
                tracker.begin(asked.instance(&tracker.alert, index));
            }
            return;
        }
        "approval.approve" => ("Approved", format!("Approved by {approver}. {}", asked.reason)),
        "approval.refuse" => ("Denied", format!("Refused by {approver}. {}", asked.reason)),
        "approval.end" if event.reason.is_empty() => ("Withdrawn", format!("Ended by {}.", event.actor.id)),
        "approval.end" => {
            let outcome = if event.reason == "expired" { "Expired" } else { "Ended" };
            (outcome, format!("Ended: {}.", event.reason.replace('_', " ")))
        }
        _ => return,
    };
    let alert = &tracker.alert;
    let standard = rule::with_defaults(Alert { title: String::new(), ..alert.clone() }).title;
    // A first notification that is still due keeps its title.
    if let Some(instance) = tracker.open.get_mut(&subject)
        && instance.notices > 0
        && Notice::split_outcome(&instance.title).is_none()
    {
        let title = match alert.title == standard {
            true => rule::plain(&format!("{outcome}: {}, {}", asked.asker, asked.item)),
            false => format!("{outcome}: {}", instance.title),
        };
        rule::cut(&title, limits::LABEL_BYTES_MAX).clone_into(&mut instance.title);
        instance.text = instance.text.replacen(" waits until ", " was due by ", 1);
    }
    tracker.conclude(&subject, &sentence);
}
