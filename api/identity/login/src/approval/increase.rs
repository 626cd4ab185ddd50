//! The page to which a budget's refusal links. The person logs in, and asks for an increase.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use http::StatusCode;
use maud::html;
use only1mcp_design::{Field, code_block};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{BudgetId, RecordId, TenantId};
use only1mcp_domain::ledger::IncreaseRequest;
use only1mcp_domain::model::{ApprovalChange, ApprovalStep};
use only1mcp_domain::query::addresses::increase_path;
use only1mcp_domain::{hex, limits};

use super::pages::{LOGIN, log_in_first};
use super::words::one_line;
use crate::answer::{Answer, see_other};
use crate::auth_request::random;
use crate::branding::Branding;
use crate::browser::BrowserFlow;
use crate::continue_login::PendingLogin;
use crate::http_request::HttpRequest;
use crate::page::Page;
use crate::port::ProposalError;
use crate::store::LoginStore;
use crate::tenant_gate::check_tenant;

const TITLE: &str = "Ask for more budget";
const WHO_DECIDES: &str = "Somebody who manages budgets decides. The increase ends with the budget's period.";

pub(crate) async fn show_increase(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let pending = logged_in(&flow, &tenant, &request, request.cookie(LOGIN).unwrap_or_default()).await?;
    Ok(pending.increase_form(&flow.store, ""))
}

/// A form counts only with the id of the login, which no other site knows.
pub(crate) async fn ask_for_increase(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let pending = logged_in(&flow, &tenant, &request, request.get("request")).await?;
    match Box::pin(pending.propose_increase(&flow.store)).await {
        Ok(id) => Ok(see_other(&pending.site.path(&format!("approvals/{id}?console=no")))),
        Err(why) => Err(pending.increase_form(&flow.store, &why)),
    }
}

/// Errors: the page that comes first, which is the same for every budget.
async fn logged_in<'g>(
    flow: &'g BrowserFlow,
    tenant: &str,
    request: &'g HttpRequest,
    login: &str,
) -> Result<PendingLogin<'g>, Answer> {
    let has_login = flow.store.site(tenant, request).is_ok();
    let site = has_login.then(|| flow.store.active_site(tenant, request)).transpose()?;
    let subject = request.get("subject");
    let budget = BudgetId::new(request.get("budget")).ok();
    let link = TenantId::new(tenant).ok().zip(budget).filter(|_| subject.len() <= limits::SUBJECT_BYTES_MAX);
    let (id, budget) =
        link.ok_or_else(|| (StatusCode::BAD_REQUEST, "This link is incomplete.\n").into_response())?;
    let command = command(&budget, subject);
    // A tenant without a browser login looks like one that does not exist.
    let Some(site) = site else {
        return Err(Page::new(&id, Branding::default(), None, TITLE)
            .text(WHO_DECIDES)
            .markup(command)
            .done());
    };
    let Some(pending) = flow.approver_login(&site, request, login).await? else {
        let page = site.page(TITLE).text(WHO_DECIDES);
        return Err(log_in_first(&site, page, &increase_path(&budget, subject), command)?);
    };
    check_tenant(&*flow.store.port, &pending.key, request).map_err(|reason| site.refused_for(reason))?;
    Ok(pending)
}

/// The way for people who have an API key and no login.
fn command(budget: &BudgetId, subject: &str) -> maud::Markup {
    // Anybody can write a link, so only harmless text goes into a command.
    let subject = match RecordId::new(subject) {
        Ok(subject) => format!(" --of {subject}"),
        Err(_) if subject.is_empty() => String::new(),
        Err(_) => " --of SUBJECT".to_owned(),
    };
    let command = format!("only1 approval ask --budget {budget}{subject} --amount AMOUNT --reason 'WHY'");
    html! { p.muted { "With an API key, ask from your terminal:" } (code_block("Ask", &command)) }
}

impl PendingLogin<'_> {
    fn increase_form(&self, store: &LoginStore, alert: &str) -> Answer {
        let Self { site, request, .. } = self;
        let (state, _) = store.port.state();
        let id = BudgetId::new(request.get("budget")).ok();
        let Some(budget) = id.and_then(|id| state.budgets.get(&(self.key.tenant.clone(), id))) else {
            let page = site.page(TITLE).status(StatusCode::NOT_FOUND);
            return page.text("This budget no longer exists. Repeat your call.").done();
        };
        let (id, unit) = (budget.value.id.as_str(), budget.value.measure.unit());
        let amount = Field::text("amount", &format!("Additional amount ({unit})"));
        let reason =
            Field::text_area("reason", "Reason", 2).hint("Approvers see it, and the audit trail keeps it.");
        let form = self
            .asked
            .form(site, "approvals/new")
            .hidden("budget", id)
            .hidden("subject", request.get("subject"));
        let form = form.add(html! {
            (amount.value(request.get("amount")).required())
            (reason.value(request.get("reason")).required())
        });
        let facts = [("Budget", id.to_owned()), ("For", request.get("subject").to_owned())];
        site.page(TITLE).alert(alert).text(WHO_DECIDES).facts(&facts).form(form.button("Send request")).done()
    }

    /// Returns the id of the request. Errors: what to tell the person.
    async fn propose_increase(&self, store: &LoginStore) -> Result<RecordId, String> {
        let (Self { key, request, .. }, (state, now)) = (self, store.port.state());
        let (tenant, principal, zones) = (&key.tenant, &key.principal, store.port.zones());
        let [budget, subject, amount] = ["budget", "subject", "amount"].map(|name| request.get(name));
        let wanted = IncreaseRequest { budget, subject, amount }
            .resolve(&state, (tenant, principal), (zones, now))
            .map_err(|(field, problem)| format!("The {field} {problem}."))?;
        let unavailable = || "Your request may not have been saved. Send it again in a minute.".to_owned();
        let id = random::<12>().and_then(|bytes| RecordId::new(format!("a{}", hex::encode(&bytes))).ok());
        let id = id.ok_or_else(unavailable)?;
        let step = ApprovalStep::Ask { wanted, for_ms: 0, reason: one_line(request.get("reason")) };
        let change = ApprovalChange { tenant: tenant.clone(), id: id.clone(), encrypted_item: None, step };
        match store.port.propose(store.entry_by(key, request, Command::Approval(Box::new(change)))).await {
            Ok(_) => Ok(id),
            Err(ProposalError::Rejected(why)) => Err(format!("Nothing was requested ({why}).")),
            Err(ProposalError::Unavailable(_)) => Err(unavailable()),
        }
    }
}
