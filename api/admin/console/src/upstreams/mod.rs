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
mod token;
mod tool_picker;
mod tools;
mod trial;

use only1mcp_proto::admin::{tools_methods, upstreams_methods as methods};

use crate::route::Route;

pub(crate) use detail::path;
pub(crate) use health::{Health, tone_and_label};
pub(crate) use token::button as token_button;
pub(crate) use tools::annotation_badges;
pub(crate) use trial::review_test;

pub(crate) fn routes() -> Vec<Route> {
    let adding = |route: Route| {
        route
            .needs(&methods::TRY_UPSTREAM)
            .guard(|ctx, _| ctx.kinds.iter().any(|kind| kind.name == "upstream" && kind.may_create))
    };
    vec![
        adding(Route::get("add-server", |ctx| Box::pin(add::open(ctx)))),
        adding(Route::post("add-server", |ctx| Box::pin(add::submit(ctx)))),
        Route::get("upstreams", |ctx| Box::pin(list::show(ctx))).needs(&methods::LIST_UPSTREAMS),
        Route::get("upstreams/{id}", |ctx| Box::pin(detail::show(ctx))).needs(&methods::GET_UPSTREAM),
        Route::post("upstreams/{id}", |ctx| Box::pin(actions::test(ctx))).needs(&methods::TRY_UPSTREAM),
        Route::post("upstreams/{id}/enabled", |ctx| Box::pin(actions::set_enabled(ctx)))
            .needs(&methods::SET_UPSTREAM_ENABLED),
        Route::post("upstreams/{id}/token", |ctx| Box::pin(token::submit(ctx))).needs(&methods::TRY_UPSTREAM),
        Route::post("upstreams/{id}/reset", |ctx| Box::pin(actions::reset(ctx)))
            .needs(&methods::RESET_UPSTREAM),
        Route::post("upstreams/{id}/tools", |ctx| Box::pin(actions::set_tool_enabled(ctx)))
            .needs(&methods::SET_TOOL_ENABLED),
        // Approving a tool needs the same permission as enabling it.
        Route::post("upstreams/{id}/approve", |ctx| Box::pin(actions::approve(ctx)))
            .needs(&methods::SET_TOOL_ENABLED),
        Route::get("playground", |ctx| Box::pin(playground::show(ctx)))
            .needs(&tools_methods::LIST_TOOLS)
            .personal(),
        Route::post("playground", |ctx| Box::pin(playground::call(ctx)))
            .needs(&tools_methods::CALL_TOOL)
            .personal(),
    ]
}
