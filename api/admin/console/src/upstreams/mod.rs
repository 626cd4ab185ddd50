//! Upstreams with their health, tools and tool changes, and the playground.

mod actions;
mod add;
mod arguments;
mod call_result;
mod changes;
mod detail;
mod health;
mod list;
mod playground;
mod sandbox;
mod settings;
mod tool_picker;
mod tools;
mod trial;

use only1mcp_proto::admin::{tools_methods, upstreams_methods as methods};

use crate::route::Route;

pub(crate) use detail::path;
pub(crate) use health::Health;
pub(crate) use tools::annotation_badges;
pub(crate) use trial::review_test;

pub(crate) fn routes() -> Vec<Route> {
    let adding = |route: Route| {
        route
            .needs(&methods::TRY_UPSTREAM)
            .guard(|visit, _| visit.kinds.iter().any(|kind| kind.name == "upstream" && kind.may_create))
    };
    vec![
        adding(Route::get("add-server", |visit| Box::pin(add::open(visit)))),
        adding(Route::post("add-server", |visit| Box::pin(add::submit(visit)))),
        Route::get("upstreams", |visit| Box::pin(list::show(visit))).needs(&methods::LIST_UPSTREAMS),
        Route::get("upstreams/{id}", |visit| Box::pin(detail::show(visit))).needs(&methods::GET_UPSTREAM),
        Route::post("upstreams/{id}", |visit| Box::pin(actions::test(visit))).needs(&methods::TRY_UPSTREAM),
        Route::post("upstreams/{id}/enabled", |visit| Box::pin(actions::set_enabled(visit)))
            .needs(&methods::SET_UPSTREAM_ENABLED),
        Route::post("upstreams/{id}/reset", |visit| Box::pin(actions::reset(visit)))
            .needs(&methods::RESET_UPSTREAM),
        Route::post("upstreams/{id}/tools", |visit| Box::pin(actions::set_tool_enabled(visit)))
            .needs(&methods::SET_TOOL_ENABLED),
        // Approving a tool needs the same permission as enabling it.
        Route::post("upstreams/{id}/approve", |visit| Box::pin(actions::approve(visit)))
            .needs(&methods::SET_TOOL_ENABLED),
        Route::get("playground", |visit| Box::pin(playground::show(visit)))
            .needs(&tools_methods::LIST_TOOLS)
            .personal(),
        Route::post("playground", |visit| Box::pin(playground::call(visit)))
            .needs(&tools_methods::CALL_TOOL)
            .personal(),
    ]
}
