//! The forms that change the selected tools.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, SELECTED_FIELD, format, icons};
use only1mcp_proto::admin::plan_tool_change_request::Change;
use only1mcp_text::visible;

use super::action::Action;
use super::{Plan, grantee, prices, switch};
use crate::bulk;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::Params;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::task::Step;
use crate::visit::Visit;
use crate::widgets::panel;

/// A longer selection stays out of the URL, which proxies limit.
const URL_BYTES: usize = 2_000;
const NAMES_SHOWN: usize = 12;

/// Takes the table's selection to the form of the chosen action.
pub(super) async fn begin(visit: &Visit) -> Outcome {
    let tools = bulk::selected(visit)?;
    let action = match visit.form.get("action") {
        name @ (switch::ENABLE | switch::DISABLE) => {
            return Box::pin(switch::submit(visit, &tools, name)).await;
        }
        path => Action::at(path)?,
    };
    let mut query = vec![("return", visit.form.get("return"))];
    query.extend(tools.iter().map(|tool| (SELECTED_FIELD, *tool)));
    match visit.link(action.path(), &query).ok_or(ConsoleError::Forbidden)? {
        url if url.len() <= URL_BYTES => Reply::redirect(url, ""),
        _ => Box::pin(form(visit, action, &visit.form, &Rejection::default())).await,
    }
}

pub(super) async fn show(visit: &Visit) -> Outcome {
    Box::pin(form(visit, Action::at(&visit.path)?, &visit.query, &Rejection::default())).await
}

pub(super) async fn submit(visit: &Visit) -> Outcome {
    let action = Action::at(&visit.path)?;
    let tools: Vec<String> = bulk::selected(visit)?.into_iter().map(str::to_owned).collect();
    let (mut plan, count) = (Plan::default(), tools.len());
    let step = match entered(visit, action) {
        Ok(change) => {
            plan.add(visit, tools, change).await?;
            plan.save(visit, &format!("{}?", action.label())).await?
        }
        Err(rejection) => Step::Rejected(rejection),
    };
    match step {
        Step::Saved(saved) => {
            let result = format!("{} {}.", action.result(), plan.affected(count));
            saved.redirect(return_url(visit, &visit.form), plan.notice(&result))
        }
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => Box::pin(form(visit, action, &visit.form, &rejection)).await,
    }
}

fn entered(visit: &Visit, action: Action) -> Result<Change, Rejection> {
    Ok(match action {
        Action::GiveAccess => Change::GiveAccess(grantee::entered(visit)?),
        Action::RemoveAccess => Change::RemoveAccess(grantee::entered(visit)?),
        Action::RequireApproval => Change::RequireApproval(visit.form.get("approvers").to_owned()),
        Action::DropApproval => Change::DropApproval(true),
        Action::SetPrice => Change::SetPrice(
            prices::parse(visit.form.get("amount")).map_err(|problem| Rejection::at("amount", problem))?,
        ),
    })
}

pub(super) fn return_url(visit: &Visit, input: &Params) -> String {
    let target = Some(input.get("return")).filter(|target| !target.is_empty());
    target.and_then(|target| visit.return_url(target)).unwrap_or_else(|| visit.url("tools"))
}

async fn fields(visit: &Visit, action: Action, rejection: &Rejection) -> Result<Markup, ConsoleError> {
    let (name, field) = match action {
        Action::GiveAccess | Action::RemoveAccess => {
            return Box::pin(grantee::fields(visit, rejection)).await;
        }
        Action::DropApproval => return Ok(Markup::default()),
        Action::RequireApproval => {
            let mut roles = Box::pin(grantee::roles(visit)).await?;
            roles.insert(0, (String::new(), "Administrators and others who assign roles".to_owned()));
            (
                "approvers",
                Field::select("approvers", "Approvers", roles)
                    .hint("Any one of them decides. Nobody can approve their own call."),
            )
        }
        Action::SetPrice => (
            "amount",
            Field::text("amount", "Price per call")
                .placeholder("$0.05")
                .hint(prices::HINT)
                .required()
                .focus(true),
        ),
    };
    Ok(html! { (field.value(visit.form.get(name)).error(rejection.error(name))) })
}

/// `input` holds the selection.
async fn form(visit: &Visit, action: Action, input: &Params, rejection: &Rejection) -> Outcome {
    let tools: Vec<&str> = input.all(SELECTED_FIELD).collect();
    if tools.is_empty() {
        let empty = Empty::new(icons::LuWrench, "No tool is selected", "Select tools in the table first.");
        return frame(visit, action)
            .add(panel(empty.action(visit.link_button("tools", "", "Open the table"))))
            .reply();
    }
    let fields = fields(visit, action, rejection).await?;
    let list =
        |tools: &[&str]| html! { ul.tool-names { @for tool in tools { li { code { (visible(tool)) } } } } };
    let (first, rest) = tools.split_at(tools.len().min(NAMES_SHOWN));
    let names = html! {
        (list(first))
        @if !rest.is_empty() { details { summary { (format::count(rest.len())) " more" } (list(rest)) } }
        @for tool in &tools { input type="hidden" name=(SELECTED_FIELD) value=(tool); }
    };
    let card = Card::new(&format::quantity(tools.len() as u64, "tool", "tools")).body(names);
    let content = html! {
        (rejection.callout)
        (if fields.0.is_empty() { card } else { card.body(fields) })
        (buttons(visit, action, input))
    };
    frame(visit, action)
        .status(rejection.status)
        .add(html! { div.narrow { (visit.post_form(action.path(), content)) } })
        .reply()
}

pub(super) fn frame(visit: &Visit, action: Action) -> Page {
    Page::new(action.label()).parent("Tools", visit.url("tools")).description(action.effect())
}

pub(super) fn buttons(visit: &Visit, action: Action, input: &Params) -> Markup {
    html! {
        input type="hidden" name="return" value=(input.get("return"));
        div.actions { button.button.primary { (action.label()) } a.button href=(return_url(visit, input)) { "Cancel" } }
    }
}
