//! Puts an [`ApprovalView`] into the frame of the login pages, for people who cannot use the console.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{ApprovalStatus, ApprovalSubject};
use only1mcp_text::visible;

use super::case::ApprovalCase;
use super::view::{ApprovalView, EarlierCall};
use super::words;
use crate::answer::Answer;
use crate::continue_login::PendingLogin;

impl ApprovalCase<'_> {
    fn reveal(&self, text: &str) -> String {
        self.store.port.reveal(&self.view.state, &self.approval.tenant, text)
    }

    fn title(&self) -> String {
        let wanted = self.approval.with_revealed_item(|item| self.reveal(item)).wanted;
        words::title(wanted.kind(), wanted.name())
    }

    /// Returns the arguments and [`ApprovalView::arguments_status`].
    fn arguments(&self) -> (String, &'static str) {
        let secrets = &self.approval.secrets;
        match self.store.port.open(&self.view.state, secrets) {
            _ if !matches!(self.approval.wanted, ApprovalSubject::Call { .. }) => (String::new(), "none"),
            Some(text) if !text.is_empty() => (text, "open"),
            Some(text) => (text, if secrets.slot.is_none() { "none" } else { "erased" }),
            None => (String::new(), "sealed"),
        }
    }

    pub(super) fn is_unreadable(&self) -> bool {
        ApprovalView { arguments_status: self.arguments().1, ..ApprovalView::default() }.is_unreadable()
    }

    /// People choose their names, so the id is in the tooltip.
    fn person(&self, id: &str) -> Markup {
        let person = PrincipalId::new(id)
            .ok()
            .and_then(|id| self.store.person(&self.view.state, &self.approval.tenant, &id));
        let name = person.map(|person| person.display_name).filter(|name| !name.is_empty());
        html! { bdi title=(id) { (visible(name.as_deref().unwrap_or(id))) } }
    }

    fn earlier_calls(&self) -> Vec<EarlierCall> {
        let calls = self.approval.exposed_by.iter().map(|call| EarlierCall {
            tool: html! { (visible(&self.reveal(&call.item))) },
            label: call.label.name().to_owned(),
            count: call.count,
            called_at_ms: call.called_at.0,
        });
        calls.collect()
    }
}

impl PendingLogin<'_> {
    /// The page for the requester or an approver. `alert` says why nothing was decided.
    pub(super) fn approval_page(&self, case: &ApprovalCase<'_>, alert: &str) -> Answer {
        let (approval, (arguments, arguments_status)) = (&case.approval, case.arguments());
        let requester = case.store.person(&case.view.state, &approval.tenant, &approval.principal);
        let decider = approval.decided_by.strip_prefix(&format!("{}/", approval.tenant));
        let agent = approval.agent.as_ref().map_or("", |agent| agent.as_str());
        let mut keys = case.view.state.keys_of(&approval.tenant, &approval.principal);
        let agent_name = keys.find_map(|key| key.name_of_agent(agent, |name| case.reveal(name)));
        let view = ApprovalView {
            kind: approval.wanted.kind(),
            status: approval.status.name(),
            is_own: self.key.principal == approval.principal,
            requester: case.person(approval.principal.as_str()),
            principal: approval.principal.as_str(),
            email: requester.as_ref().map_or("", |person| person.email.as_str()),
            agent: agent_name.as_deref().unwrap_or(agent),
            reason: &case.reveal(&approval.reason),
            rule: html! { (approval.rule.as_str()) },
            approvers: String::new(),
            decider: decider.map_or_else(|| html! { (approval.decided_by) }, |id| case.person(id)),
            comment: &case.reveal(&approval.answer),
            for_ms: approval.for_ms,
            asked_at_ms: approval.asked_at.0,
            ends_at_ms: approval.ends_at.0,
            now_ms: case.view.now.0,
            earlier_calls: case.earlier_calls(),
            arguments: &arguments,
            arguments_status,
        };
        let fields = view.decision_fields(|field, name| field.value(self.request.get(name)));
        let form = self.asked.form(&self.site, &format!("approvals/{}", approval.id)).add(fields);
        let content = html! {
            div { (words::status(view.status, view.kind)) }
            (view.next_step())
            (view.summary())
            // Here, the requester need not meet the tenant's conditions, such as a second factor.
            @if !view.is_own && approval.status == ApprovalStatus::Waiting {
                (view.call())
                (Card::new("Your decision").body(form))
            }
            p.muted { "You are logged in as " (case.person(self.key.principal.as_str())) "." }
        };
        self.site.page(&case.title()).alert(alert).markup(content).done()
    }

    pub(super) fn page_of_decision(&self, case: &ApprovalCase<'_>, approves: bool) -> Answer {
        let (title, tone) = match approves {
            true => ("You approved the request", Tone::Success),
            false => ("You rejected the request", Tone::Neutral),
        };
        let requester = case.person(case.approval.principal.as_str());
        let text = html! { p { (requester) ": " (case.title()) ". You can close this page." } };
        self.site.page(title).outcome(tone).markup(text).done()
    }
}
