//! The forms that change the selected tools.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, SELECTED_FIELD, format, icons};
use only1mcp_proto::admin::plan_tool_change_request::Change;
use only1mcp_text::visible;

use super::action::Action;
use super::{Plan, grantee, prices, switch};
use crate::bulk;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::Params;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::task::Step;
use crate::widgets::panel;

/// A longer selection stays out of the URL, which proxies limit.
const URL_BYTES: usize = 2_000;
const NAMES_SHOWN: usize = 12;

/// Takes the table's selection to the form of the chosen action.
pub(super) async fn begin(ctx: &Context) -> Outcome {
    let tools = bulk::selected(ctx)?;
    let action = match ctx.form.get("action") {
        name @ (switch::ENABLE | switch::DISABLE) => {
            return Box::pin(switch::submit(ctx, &tools, name)).await;
        }
        path => Action::at(path)?,
    };
    let mut query = vec![("return", ctx.form.get("return"))];
    query.extend(tools.iter().map(|tool| (SELECTED_FIELD, *tool)));
    match ctx.link(action.path(), &query).ok_or(ConsoleError::Forbidden)? {
        url if url.len() <= URL_BYTES => Reply::redirect(url, ""),
        _ => Box::pin(form(ctx, action, &ctx.form, &Rejection::default())).await,
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    Box::pin(form(ctx, Action::at(&ctx.path)?, &ctx.query, &Rejection::default())).await
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let action = Action::at(&ctx.path)?;
    let tools: Vec<String> = bulk::selected(ctx)?.into_iter().map(str::to_owned).collect();
    let mut plan = Plan::default();
    let step = match entered(ctx, action, &tools).await? {
        Ok(changes) => {
            for (names, change) in changes {
                plan.add(ctx, names, change).await?;
            }
            plan.save(ctx, &format!("{}?", action.label())).await?
        }
        Err(rejection) => Step::Rejected(rejection),
    };
    match step {
        Step::Saved(saved) => {
            let result = format!("{} {}.", action.result(), plan.affected(&tools));
            saved.redirect(return_url(ctx, &ctx.form), plan.notice(&result))
        }
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => Box::pin(form(ctx, action, &ctx.form, &rejection)).await,
    }
}

/// Returns the changes, each with its tools or models.
async fn entered(
    ctx: &Context,
    action: Action,
    tools: &[String],
) -> Result<Result<Vec<(Vec<String>, Change)>, Rejection>, ConsoleError> {
    let change = match action {
        Action::GiveAccess => grantee::entered(ctx).map(Change::GiveAccess),
        Action::RemoveAccess => grantee::entered(ctx).map(Change::RemoveAccess),
        Action::RequireApproval => Ok(Change::RequireApproval(ctx.form.get("approvers").to_owned())),
        Action::DropApproval => Ok(Change::DropApproval(true)),
        Action::SetPrice => return Ok(prices::entered(ctx, tools, &prices::models_among(ctx, tools).await?)),
    };
    Ok(change.map(|change| vec![(tools.to_vec(), change)]))
}

pub(super) fn return_url(ctx: &Context, input: &Params) -> String {
    let target = Some(input.get("return")).filter(|target| !target.is_empty());
    target.and_then(|target| ctx.return_url(target)).unwrap_or_else(|| ctx.url("tools"))
}

async fn fields(
    ctx: &Context,
    action: Action,
    tools: &[String],
    rejection: &Rejection,
) -> Result<Markup, ConsoleError> {
    match action {
        Action::GiveAccess | Action::RemoveAccess => Box::pin(grantee::fields(ctx, rejection)).await,
        Action::DropApproval => Ok(Markup::default()),
        Action::RequireApproval => {
            let mut roles = Box::pin(grantee::roles(ctx)).await?;
            roles.insert(0, (String::new(), "Administrators and others who assign roles".to_owned()));
            let field = Field::select("approvers", "Approvers", roles)
                .hint("Any one of them decides. Nobody can approve their own call.");
            Ok(html! { (field.value(ctx.form.get("approvers")).error(rejection.error("approvers"))) })
        }
        Action::SetPrice => {
            Ok(prices::fields(ctx, tools, &prices::models_among(ctx, tools).await?, rejection))
        }
    }
}

/// `input` holds the selection.
async fn form(ctx: &Context, action: Action, input: &Params, rejection: &Rejection) -> Outcome {
    let tools: Vec<String> = input.all(SELECTED_FIELD).map(str::to_owned).collect();
    if tools.is_empty() {
        let empty =
            Empty::new(icons::LuWrench, "Nothing is selected", "Select tools or models in the table first.");
        return frame(ctx, action)
            .add(panel(empty.action(ctx.link_button("tools", "", "Open the table"))))
            .reply();
    }
    let fields = fields(ctx, action, &tools, rejection).await?;
    let list =
        |tools: &[String]| html! { ul.tool-names { @for tool in tools { li { code { (visible(tool)) } } } } };
    let (first, rest) = tools.split_at(tools.len().min(NAMES_SHOWN));
    let names = html! {
        (list(first))
        @if !rest.is_empty() { details { summary { (format::count(rest.len())) " more" } (list(rest)) } }
        @for tool in &tools { input type="hidden" name=(SELECTED_FIELD) value=(tool); }
    };
    let card = Card::new(&format!("{} selected", format::count(tools.len()))).body(names);
    let content = html! {
        (rejection.callout)
        (if fields.0.is_empty() { card } else { card.body(fields) })
        (buttons(ctx, action, input))
    };
    frame(ctx, action)
        .status(rejection.status)
        .add(html! { div.narrow { (ctx.post_form(action.path(), content)) } })
        .reply()
}

pub(super) fn frame(ctx: &Context, action: Action) -> Page {
    Page::new(action.label()).parent("Tools and models", ctx.url("tools")).description(action.effect())
}

pub(super) fn buttons(ctx: &Context, action: Action, input: &Params) -> Markup {
    html! {
        input type="hidden" name="return" value=(input.get("return"));
        div.actions { button.button.primary { (action.label()) } a.button href=(return_url(ctx, input)) { "Cancel" } }
    }
}
