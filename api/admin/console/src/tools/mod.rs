//! The table of all tools, and the changes of their access, approval and price.

mod action;
mod cells;
mod change;
mod editors;
mod grantee;
mod list;
mod plan;
mod prices;
mod switch;

use only1mcp_proto::admin::tools_methods::{PLAN_TOOL_CHANGE, SURVEY_TOOLS};

use crate::route::{Guard, Route};
use action::Action;

pub(crate) use editors::{PRICE_EDITOR, RESTRICTION_EDITOR};
pub(crate) use grantee::{GroupChoices, group_name};
pub(crate) use list::{survey, table, table_request, unavailable};
pub(crate) use plan::Plan;

pub(crate) fn routes() -> Vec<Route> {
    let mut routes = vec![
        Route::get("tools", |visit| Box::pin(list::show(visit))).needs(&SURVEY_TOOLS),
        Route::post("tools", |visit| Box::pin(change::begin(visit))).needs(&SURVEY_TOOLS).guard(
            |visit, _| switch::is_allowed(visit) || Action::ALL.iter().any(|action| action.is_allowed(visit)),
        ),
        Route::post(prices::PATH, |visit| Box::pin(prices::save(visit)))
            .needs(&PLAN_TOOL_CHANGE)
            .guard(|visit, _| Action::SetPrice.is_allowed(visit)),
    ];
    for action in Action::ALL {
        let guard: Guard = match action {
            Action::GiveAccess | Action::RemoveAccess => |visit, _| Action::GiveAccess.is_allowed(visit),
            Action::RequireApproval | Action::DropApproval => {
                |visit, _| Action::RequireApproval.is_allowed(visit)
            }
            Action::SetPrice => |visit, _| Action::SetPrice.is_allowed(visit),
        };
        let pair = [
            Route::get(action.path(), |visit| Box::pin(change::show(visit))),
            Route::post(action.path(), |visit| Box::pin(change::submit(visit))),
        ];
        routes.extend(pair.map(|route| route.needs(&PLAN_TOOL_CHANGE).guard(guard)));
    }
    routes
}

/// Whether the caller may change the tools of roles.
pub(crate) fn may_change_access(visit: &crate::visit::Visit) -> bool {
    Action::GiveAccess.is_allowed(visit)
}
