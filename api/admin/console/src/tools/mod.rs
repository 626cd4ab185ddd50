//! The table of all tools and models, and the changes of their access, approval and price.

mod action;
mod cells;
mod change;
mod editors;
mod grantee;
mod list;
mod plan;
mod price_history;
mod prices;
mod switch;

use only1mcp_proto::admin::prices_methods::LIST_PRICES;
use only1mcp_proto::admin::tools_methods::{PLAN_TOOL_CHANGE, SURVEY_TOOLS};

use crate::route::{Guard, Route};
use action::Action;

pub(crate) use editors::{PRICE_EDITOR, RESTRICTION_EDITOR};
pub(crate) use grantee::{GroupChoices, group_name, roles as role_choices};
pub(crate) use list::{controls, survey, table, table_request, unavailable};
pub(crate) use plan::Plan;
pub(crate) use prices::set_price_link;

pub(crate) fn routes() -> Vec<Route> {
    let mut routes = vec![
        Route::get("tools", |ctx| Box::pin(list::show(ctx))).needs(&SURVEY_TOOLS),
        Route::post("tools", |ctx| Box::pin(change::begin(ctx))).needs(&SURVEY_TOOLS).guard(|ctx, _| {
            switch::is_allowed(ctx) || Action::ALL.iter().any(|action| action.is_allowed(ctx))
        }),
        Route::get(price_history::PATH, |ctx| Box::pin(price_history::show(ctx))).needs(&LIST_PRICES),
        Route::post(prices::PATH, |ctx| Box::pin(prices::save(ctx)))
            .needs(&PLAN_TOOL_CHANGE)
            .guard(|ctx, _| Action::SetPrice.is_allowed(ctx)),
    ];
    for action in Action::ALL {
        let guard: Guard = match action {
            Action::GiveAccess | Action::RemoveAccess => |ctx, _| Action::GiveAccess.is_allowed(ctx),
            Action::RequireApproval | Action::DropApproval => {
                |ctx, _| Action::RequireApproval.is_allowed(ctx)
            }
            Action::SetPrice => |ctx, _| Action::SetPrice.is_allowed(ctx),
        };
        let pair = [
            Route::get(action.path(), |ctx| Box::pin(change::show(ctx))),
            Route::post(action.path(), |ctx| Box::pin(change::submit(ctx))),
        ];
        routes.extend(pair.map(|route| route.needs(&PLAN_TOOL_CHANGE).guard(guard)));
    }
    routes
}

/// Whether the caller may change the tools of roles.
pub(crate) fn may_change_access(ctx: &crate::context::Context) -> bool {
    Action::GiveAccess.is_allowed(ctx)
}
