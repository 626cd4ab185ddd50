//! Refuses requests, and records each refusal.

use std::net::IpAddr;
use std::time::Duration;

use only1mcp_cluster::{CallFacts, Refused};
use only1mcp_domain::activity::{ItemKind, Refusal, trail};
use only1mcp_domain::decide::{Denial, Reason, split_item};
use only1mcp_domain::ids::DecisionId;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::ledger::{AccountKey, LimitId, limit_of_account};
use only1mcp_domain::limits::EVENT_TEXT_BYTES_MAX;
use only1mcp_domain::model::{InspectionAction, Provider};
use only1mcp_domain::time::TimestampMs;

use crate::call::NotAdmitted;
use crate::enforcer::Enforcer;
use crate::truncate::{ITEM_BYTES_MAX, truncate};

/// The longest that a refusal waits for its record to be on disk.
const REFUSAL_WAIT: Duration = Duration::from_secs(2);

/// The causes of `not_checked` findings that can end without a change to the call, the rule or the tool.
const TEMPORARY_CAUSES: [&str; 3] = ["interrupted", "checker_failed", "tool_not_listed"];

/// Suggests a retry after a failed inspection only if it can succeed.
fn remedy(reason: Reason, findings: &[Finding]) -> &'static str {
    let enforced = findings.iter().filter(|one| one.action != InspectionAction::Observe);
    let mut causes = enforced.filter_map(Finding::cause).peekable();
    let is_temporary = causes.peek().is_some() && causes.all(|cause| TEMPORARY_CAUSES.contains(&cause));
    if reason == Reason::InspectionFailed && !is_temporary {
        "do not repeat the call as it is; change it, or ask an administrator to check the rule"
    } else {
        reason.ask()
    }
}

/// Whether the page for developers helps the person behind the caller: with credentials, access and limits.
fn is_for_person(reason: Reason) -> bool {
    matches!(
        reason,
        Reason::PrincipalDisabled
            | Reason::KeyUnknown
            | Reason::KeyRevoked
            | Reason::KeyExpired
            | Reason::KeyScope
            | Reason::LoginRequired
            | Reason::MfaRequired
            | Reason::NoPermission
            | Reason::ExplicitDeny
            | Reason::ToolRestricted
            | Reason::GrantExpired
            | Reason::ProjectNotAllowed
            | Reason::ServerNotAllowed
            | Reason::UpstreamNotAllowed
            | Reason::AgentNotAllowed
            | Reason::ProviderToolNotAllowed
            | Reason::ToolDisabled
            | Reason::UpstreamDisabled
            | Reason::UpstreamUnknown
            | Reason::ModelUnknown
            | Reason::BudgetExceeded
    )
}

impl Enforcer {
    /// Records a refusal and returns it for the caller. Many refusals are folded into one record.
    pub fn refuse(
        &self,
        facts: &CallFacts<'_>,
        kind: ItemKind,
        item: &str,
        reason: Reason,
        denial: Option<&Denial>,
    ) -> Refused {
        let (refused, refusal) = self.describe_refusal(facts, kind, item, reason, denial);
        self.with_help(facts, Refused { decision: self.write_refusal(refusal), ..refused })
    }

    /// Refuses as [`Enforcer::refuse`] does, and waits until the record is on this node's disk, but no longer than two
    /// seconds, and not for a stalled disk. The caller gets the refusal in any case. INVARIANT: P3
    pub async fn refuse_durably(
        &self,
        facts: &CallFacts<'_>,
        kind: ItemKind,
        item: &str,
        reason: Reason,
        denial: Option<&Denial>,
    ) -> Refused {
        let (refused, refusal) = self.describe_refusal(facts, kind, item, reason, denial);
        let decision = self.write_durably(refusal).await;
        self.with_help(facts, Refused { decision, ..refused })
    }

    /// Refuses a call or session that is not admitted. See [`Enforcer::refuse_durably`].
    pub(crate) async fn refuse_admission(
        &self,
        facts: &CallFacts<'_>,
        kind: ItemKind,
        item: &str,
        why: NotAdmitted,
    ) -> Refused {
        let NotAdmitted { reason, denial, limit, never_fits, detail } = why;
        let (mut refused, mut refusal) = self.describe_refusal(facts, kind, item, reason, denial.as_ref());
        refusal.limit.clone_from(&limit);
        refused.decision = self.write_durably(refusal).await;
        // The trail has the account that is used up. The caller knows only their present tier.
        let limit = limit.map(|(account, end)| {
            (AccountKey { limit: self.view().state.shown_limit(&account), ..account }, end)
        });
        let is_of_run = limit.as_ref().is_some_and(|(account, _)| matches!(account.limit, LimitId::Run(_)));
        if is_of_run && reason == Reason::BudgetExceeded {
            refused.message = refused.message.replace(reason.ask(), "start a run with a higher budget");
        } else if never_fits {
            refused.message =
                refused.message.replace(reason.ask(), "send a smaller request, or ask for a higher limit");
        }
        let named = limit.as_ref().map(|(account, _)| {
            let of = if account.subject.is_empty() { "" } else { " of " };
            format!("limit {}{of}{}", account.limit, account.subject)
        });
        let left = limit
            .as_ref()
            .filter(|_| !never_fits)
            .and_then(|(account, end)| self.describe_remainder(account, *end));
        // Allowances do not show which calls hold them on other nodes.
        let may_be_held = reason == Reason::BudgetUnavailable
            && !self.view().policy.model_providers(&facts.caller.tenant).is_empty();
        let holds = may_be_held.then(|| {
            "running model calls hold their maximum cost until they end; lower their output limit, or raise this limit"
                .to_owned()
        });
        for detail_text in named.into_iter().chain(left).chain(detail).chain(holds) {
            refused.message = format!("{} ({detail_text})", refused.message);
        }
        let account = limit.as_ref().map(|(account, _)| account).filter(|account| {
            reason == Reason::BudgetExceeded && account.tenant == facts.caller.identity.tenant
        });
        if let Some(page) = account.and_then(|account| self.view().state.increase_page(account)) {
            refused.message =
                format!("{}. Ask for more at {page} or with `only1 approval ask`", refused.message);
        }
        refused.limit = limit.filter(|_| !never_fits);
        self.with_help(facts, refused)
    }

    /// The link is part of the message, because agents show people nothing else.
    fn with_help(&self, facts: &CallFacts<'_>, refused: Refused) -> Refused {
        if !is_for_person(refused.reason) {
            return refused;
        }
        let page = self.view().state.start_page(&facts.caller.identity.tenant);
        Refused { message: format!("{}. Help: {page}#refused", refused.message), ..refused }
    }

    /// Says what is left of a limit, and when its next period begins.
    fn describe_remainder(&self, account: &AccountKey, end: TimestampMs) -> Option<String> {
        let state = self.parts.cluster.state();
        let limit = limit_of_account(&state, account).filter(|_| !account.limit.counts_permits())?;
        let posted = state.shown_posted(account);
        let left = limit.measure.quantity(limit.amount.saturating_sub(posted).max(0));
        Some(match i64::try_from(end.0).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok()) {
            Some(at) => format!("{left} left; resets at {at}"),
            None => format!("{left} left; never resets"),
        })
    }

    async fn write_durably(&self, refusal: Refusal) -> DecisionId {
        let tenant = trail(&self.view().state, &refusal.caller.tenant, &refusal.tenant).clone();
        let (decision, record) = self.fold.refused(refusal, tenant);
        if let Some(record) = record
            && let Ok(progress) = self.intake.submit_and_follow(record, true)
            && !self.parts.cluster.is_disk_stalled()
        {
            let _ = tokio::time::timeout(REFUSAL_WAIT, progress.synced()).await;
        }
        decision
    }

    fn describe_refusal(
        &self,
        facts: &CallFacts<'_>,
        kind: ItemKind,
        item: &str,
        reason: Reason,
        denial: Option<&Denial>,
    ) -> (Refused, Refusal) {
        self.metrics.denied(reason);
        let decision = DecisionId(self.random());
        let revision = denial.map_or_else(|| self.view().policy.revision(), |denial| denial.revision);
        let now = self.now();
        let findings = facts.findings();
        let mut item = recorded_item(kind, item, &findings);
        truncate(&mut item, ITEM_BYTES_MAX);
        let rule =
            denial.and_then(|d| d.rule.as_ref()).map(|rule| format!(" by rule {rule}")).unwrap_or_default();
        // The caller must not learn that it was noticed.
        let shown = if reason == Reason::DecoyTool { Reason::NoPermission } else { reason };
        let ask = denial.filter(|_| reason == Reason::KeyScope).map_or(remedy(shown, &findings), Denial::ask);
        let message = format!("{item} is refused ({}){rule}: {ask}", shown.code());
        let refusal = Refusal {
            decision,
            caller: self.caller_in_session(facts),
            tenant: facts.caller.tenant.clone(),
            kind,
            item,
            reason,
            limit: None,
            findings,
            revision,
            count: 1,
            first_at: now,
            last_at: now,
        };
        (Refused { reason: shown, decision, revision, message, limit: None }, refusal)
    }

    /// Records a refusal that administration decided. Returns the id of the event that counts it.
    pub fn record_refusal(&self, refusal: Refusal) -> DecisionId {
        self.metrics.denied(refusal.reason);
        self.write_refusal(refusal)
    }

    fn write_refusal(&self, refusal: Refusal) -> DecisionId {
        let tenant = trail(&self.view().state, &refusal.caller.tenant, &refusal.tenant).clone();
        let (decision, record) = self.fold.refused(refusal, tenant);
        if let Some(record) = record {
            // If the queue is full this record is dropped, but the metrics count the refusal. The caller is refused
            // either way.
            let _ = self.intake.submit(record);
        }
        decision
    }

    /// Counts a request without valid credentials.
    pub fn unauthenticated(&self, source: Option<IpAddr>) {
        self.metrics.unauthenticated();
        self.fold.unauthenticated(None, source, self.now());
    }

    /// Counts a failed login by an unidentified user. `cause` may be empty.
    pub fn login_failed(&self, provider: &Provider, source: Option<IpAddr>, cause: &str) {
        let at = Some((provider.tenant.clone(), provider.id.clone()));
        let cause = (!cause.is_empty()).then(|| without_addresses(cause));
        self.metrics.unauthenticated();
        self.fold.login_failed(at, source, cause, self.now());
    }
}

/// A resource is named by its URI, so the name would put into the trail what a rule has masked or refused in it.
fn recorded_item(kind: ItemKind, item: &str, findings: &[Finding]) -> String {
    let hides_uri = |finding: &Finding| {
        finding.json_pointer().is_empty()
            && matches!(finding.action, InspectionAction::Mask | InspectionAction::Refuse)
    };
    match split_item(item) {
        Some((upstream, _)) if kind == ItemKind::Resource && findings.iter().any(hides_uri) => {
            format!("{upstream}__[masked]")
        }
        Some(_) | None => item.to_owned(),
    }
}

/// Providers quote the user's email address in their errors, and nothing could erase it from the trail.
fn without_addresses(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
    let words = words.map(|word| if word.contains('@') || word.contains("%40") { "[address]" } else { word });
    let mut text = words.collect::<Vec<_>>().join(" ");
    truncate(&mut text, EVENT_TEXT_BYTES_MAX);
    text
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::RecordId;
    use only1mcp_domain::model::Place;

    use super::{Finding, InspectionAction, Reason, remedy};

    #[test]
    fn only_temporary_causes_suggest_a_retry() {
        for (cause, retries) in [("checker_failed", true), ("schema_pattern", false), ("too_large", false)] {
            let finding = Finding::not_checked(RecordId::new("r").unwrap(), Place::Arguments, cause);
            let findings = [Finding { action: InspectionAction::Refuse, ..finding }];
            assert_eq!(remedy(Reason::InspectionFailed, &findings).contains("try again"), retries, "{cause}");
        }
    }

    #[test]
    fn causes_lose_addresses_and_control_characters() {
        let cause = super::without_addresses("AADSTS50020: User 'ann@example.com'\r\nis\u{1b}unknown");
        assert_eq!(cause, "AADSTS50020: User [address] is unknown");
        assert!(super::without_addresses(&"ä".repeat(600)).len() <= super::EVENT_TEXT_BYTES_MAX);
    }
}
