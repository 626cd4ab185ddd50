//! People and service accounts, their groups, and roles.

mod account;
mod add;
mod conditions;
mod grants;
mod group;
mod group_members;
mod groups;
mod import;
mod invite;
mod keys;
mod lease;
mod list;
mod new_key;
mod permissions;
mod person;
mod role;
mod role_form;
mod role_groups;
mod role_tools;
mod roles;

use only1mcp_proto::admin::{principals_methods as rpc, roles_methods};

use crate::route::Route;

pub(crate) use group::link as group_link;
pub(crate) use permissions::permission_list;
pub(crate) use person::name;
pub(crate) use roles::{list as list_roles, role_name};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("people", |ctx| Box::pin(list::show(ctx))).needs(&rpc::LIST_PRINCIPALS),
        Route::get("invite", |ctx| Box::pin(invite::show(ctx))).needs(&rpc::CREATE_PRINCIPAL),
        Route::post("invite", |ctx| Box::pin(invite::submit(ctx))).needs(&rpc::CREATE_PRINCIPAL),
        // No id begins with `-`.
        Route::get("people/-/new", |ctx| Box::pin(add::show(ctx))).needs(&rpc::CREATE_PRINCIPAL),
        Route::post("people/-/new", |ctx| Box::pin(add::submit(ctx))).needs(&rpc::CREATE_PRINCIPAL),
        Route::get(import::PATH, |ctx| Box::pin(import::show(ctx))).guard(|ctx, _| import::is_allowed(ctx)),
        Route::post(import::PATH, |ctx| Box::pin(import::submit(ctx)))
            .guard(|ctx, _| import::is_allowed(ctx)),
        Route::get("people/{id}", |ctx| Box::pin(person::show(ctx))).needs(&rpc::GET_PRINCIPAL),
        Route::get("people/{id}/new-key", |ctx| Box::pin(new_key::show(ctx))).needs(&rpc::CREATE_KEY),
        Route::post("people/{id}/new-key", |ctx| Box::pin(new_key::submit(ctx))).needs(&rpc::CREATE_KEY),
        Route::post("people/{id}/credential", |ctx| Box::pin(account::submit(ctx)))
            .needs(&rpc::RESET_CREDENTIAL),
        Route::get("groups", |ctx| Box::pin(groups::show(ctx))).needs(&rpc::LIST_GROUPS),
        Route::get(group::PATH, |ctx| Box::pin(group::show(ctx))).needs(&rpc::LIST_GROUPS),
        Route::post(group::PATH, |ctx| Box::pin(group::submit(ctx)))
            .needs(&rpc::LIST_GROUPS)
            .guard(|ctx, _| crate::tools::may_change_access(ctx)),
        Route::post(group::DELETE_PATH, |ctx| Box::pin(group::delete(ctx)))
            .needs(&rpc::LIST_GROUPS)
            .guard(|ctx, _| ctx.has(&only1mcp_domain::model::Permission::GlobalAdmin)),
        Route::post(grants::PATH, |ctx| Box::pin(grants::create(ctx))).guard(|ctx, _| ctx.may_write("grant")),
        Route::get("roles", |ctx| Box::pin(roles::show(ctx))).needs(&roles_methods::LIST_ROLES),
        Route::get("roles/{id}", |ctx| Box::pin(role::show(ctx))).needs(&roles_methods::GET_ROLE),
        Route::post("roles/{id}", |ctx| Box::pin(role_form::submit(ctx)))
            .needs(&roles_methods::GET_ROLE)
            .guard(|ctx, _| crate::tools::may_change_access(ctx)),
        Route::get(role_form::NEW_PATH, |ctx| Box::pin(role_form::show_new(ctx)))
            .needs(&roles_methods::GET_ROLE)
            .guard(|ctx, _| crate::tools::may_change_access(ctx)),
        Route::post(role_form::NEW_PATH, |ctx| Box::pin(role_form::submit(ctx)))
            .needs(&roles_methods::GET_ROLE)
            .guard(|ctx, _| crate::tools::may_change_access(ctx)),
    ]
}
