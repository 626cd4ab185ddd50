//! Renders the pages of an approval for approvers and for the requester.

use jiff::SignedDuration;
use only1mcp_design::Tone;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Approval, ApprovalStatus, ApprovalSubject};
use only1mcp_text::time::{UTC_MINUTE, utc};
use only1mcp_text::{Layout, visible, visible_json};

use super::case::ApprovalCase;
use crate::answer::Answer;
use crate::continue_login::PendingLogin;
use crate::form::Form;
use crate::page::Page;

/// The hours that are offered for a standing approval, or in place of a longer time that was asked for.
const HOURS: [u64; 4] = [1, 2, 8, 24];

fn lasting(ms: u64) -> String {
    format!("{:#}", SignedDuration::from_millis(ms.cast_signed()))
}

fn link_request(approval: &Approval) -> String {
    let (name, lasts) = (visible(approval.wanted.name()), lasting(approval.for_ms));
    match approval.wanted {
        ApprovalSubject::Call { .. } => format!("one call of {name}"),
        ApprovalSubject::Role(_) => format!("the role {name}, for {lasts}"),
        ApprovalSubject::Tool(_) => format!("the tool {name}, for {lasts}"),
        ApprovalSubject::BreakGlass(_) => format!("the role {name}, for {lasts}, by break-glass"),
    }
}

impl ApprovalCase<'_> {
    fn revealed(&self) -> Approval {
        self.approval
            .with_revealed_item(|item| self.store.port.reveal(&self.view.state, &self.approval.tenant, item))
    }

    fn is_call(&self) -> bool {
        matches!(self.approval.wanted, ApprovalSubject::Call { .. })
    }

    /// `None` if this node lacks their key, or they were erased.
    fn arguments(&self) -> Option<String> {
        let secrets = &self.approval.secrets;
        self.store
            .port
            .open(&self.view.state, secrets)
            .filter(|text| !text.is_empty() || secrets.slot.is_none())
    }

    pub(super) fn is_unreadable(&self) -> bool {
        self.is_call() && self.arguments().is_none()
    }

    /// The id comes first, as people may choose their names.
    fn named(&self, id: &PrincipalId) -> String {
        let person = self.store.person(&self.view.state, &self.approval.tenant, id);
        let more = person.into_iter().flat_map(|person| [person.display_name, person.email]);
        let more = more.filter(|text| !text.is_empty()).collect::<Vec<_>>().join(", ");
        visible(&if more.is_empty() { id.to_string() } else { format!("{id} ({more})") })
    }

    fn decider(&self) -> String {
        let by = &self.approval.decided_by;
        let id = by.strip_prefix(&format!("{}/", self.approval.tenant)).unwrap_or(by);
        let known = PrincipalId::new(id).ok().filter(|id| {
            self.view.state.principals.contains_key(&(self.approval.tenant.clone(), id.clone()))
        });
        known.map_or_else(|| by.clone(), |id| self.named(&id))
    }

    fn title(&self) -> &'static str {
        match self.approval.status {
            ApprovalStatus::Waiting => "Approval requested",
            ApprovalStatus::Approved => "This call is approved",
            ApprovalStatus::Refused => "This request was refused",
            ApprovalStatus::Granted => "Access was granted",
        }
    }

    fn with_facts<'s>(&self, page: Page<'s>) -> Page<'s> {
        let approval = &self.approval;
        let shown = |text: &str| visible(&self.store.port.reveal(&self.view.state, &approval.tenant, text));
        page.facts(&[
            ("Requested by", self.named(&approval.principal)),
            ("Agent", approval.agent.as_ref().map(|agent| visible(agent.as_str())).unwrap_or_default()),
            ("Request", link_request(&self.revealed())),
            ("Reason", shown(&approval.reason)),
            ("Rule", approval.rule.to_string()),
            ("Created", utc(approval.asked_at.0, UTC_MINUTE)),
            ("Expires", utc(approval.ends_at.0, UTC_MINUTE)),
            ("Decided by", self.decider()),
            ("Comment", shown(&approval.answer)),
        ])
    }

    /// Lists the calls that led to a flow rule's request.
    fn with_exposure<'s>(&self, page: Page<'s>) -> Page<'s> {
        let calls = &self.approval.exposed_by;
        if calls.is_empty() {
            return page;
        }
        let page = page.heading("What the agent read before").callout(
            Tone::Warning,
            "Untrusted content may have told the agent to make this call. Check where it sends data.",
        );
        calls.iter().fold(page, |page, call| {
            let times =
                if call.count > 1 { format!(", the last of {} calls", call.count) } else { String::new() };
            let detail =
                format!("Labeled {}. {}{times}", call.label.name(), utc(call.called_at.0, UTC_MINUTE));
            page.row(&visible(&call.item), &detail, None::<Form>)
        })
    }

    /// The values of `standing_ms`, the narrowest approval of a call first.
    fn choices(&self) -> Vec<(String, String)> {
        let (is_call, for_ms) = (self.is_call(), self.approval.for_ms);
        let first =
            if is_call { "This call only".to_owned() } else { format!("{}, as requested", lasting(for_ms)) };
        let others = HOURS.into_iter().map(|hours| hours * 3_600_000).filter(|ms| is_call || *ms < for_ms);
        let lead = if is_call { "All their calls of this tool, for " } else { "" };
        let others = others.map(|ms| (ms.to_string(), format!("{lead}{}", lasting(ms))));
        std::iter::once(("0".to_owned(), first)).chain(others).collect()
    }
}

impl PendingLogin<'_> {
    pub(super) fn page_of_asker(&self, case: &ApprovalCase<'_>) -> Answer {
        let page = case.with_facts(self.site.page(case.title()));
        match case.approval.status {
            ApprovalStatus::Waiting => {
                page.callout(Tone::Info, "This is your own request, so somebody else decides it.")
            }
            ApprovalStatus::Approved => {
                page.callout(Tone::Success, "Repeat the call with the same arguments.")
            }
            ApprovalStatus::Refused | ApprovalStatus::Granted => page,
        }
        .done()
    }

    pub(super) fn page_of_approver(&self, case: &ApprovalCase<'_>, alert: &str) -> Answer {
        let mut page = case.with_facts(self.site.page(case.title()).alert(alert));
        if case.approval.status != ApprovalStatus::Waiting {
            return page.done();
        }
        let form: Form = self.asked.form(&self.site, &format!("approvals/{}", case.approval.id));
        let mut form = form.lines("reason", "Reason", "It is recorded in the audit trail.");
        let mut can_approve = true;
        if case.is_call() {
            page = case.with_exposure(page).heading("Arguments");
            page = match case.arguments() {
                Some(text) if text.is_empty() => page.note("This call has no arguments."),
                Some(text) => {
                    if let Some(warning) = Approval::excerpt_warning(&text) {
                        page = page.callout(Tone::Warning, warning);
                    }
                    page.block(&visible_json(&text, Layout { indented: true, ascii: false }))
                }
                None => {
                    can_approve = false;
                    page.callout(Tone::Warning, "The arguments were erased or are stored in another region, so you can only refuse here.")
                }
            };
        }
        if can_approve {
            form = form.choice("standing_ms", "Approve for", &case.choices());
            form = form.button_for(("decision", "approve"), "Approve", "primary");
        }
        page.heading("Your decision")
            .note(&format!("You are logged in as {}.", case.named(&self.key.principal)))
            .form(form.button_for(("decision", "refuse"), "Refuse", "danger"))
            .done()
    }

    pub(super) fn page_of_decision(
        &self,
        case: &ApprovalCase<'_>,
        approves: bool,
        standing_ms: u64,
    ) -> Answer {
        let approval = &case.revealed();
        let given = match standing_ms {
            0 => link_request(approval),
            ms if case.is_call() => {
                format!("all their calls of {}, for {}", visible(approval.wanted.name()), lasting(ms))
            }
            for_ms => link_request(&Approval { for_ms, ..approval.clone() }),
        };
        let (title, tone) = match approves {
            true => ("You have approved the request", Tone::Success),
            false => ("You have refused the request", Tone::Neutral),
        };
        self.site
            .page(title)
            .outcome(tone)
            .text("You can close this page.")
            .facts(&[("Requested by", case.named(&approval.principal)), ("Request", given)])
            .done()
    }
}
