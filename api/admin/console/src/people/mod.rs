//! People and service accounts, their groups, and roles. Changes of roles and grants lead to the editor of records,
//! which shows what they would have changed in past calls.

mod account;
mod add;
mod conditions;
mod grants;
mod groups;
mod invite;
mod keys;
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

pub(crate) use permissions::permission_list;
pub(crate) use person::name;
pub(crate) use roles::{list as list_roles, role_name};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("people", |visit| Box::pin(list::show(visit))).needs(&rpc::LIST_PRINCIPALS),
        Route::get("invite", |visit| Box::pin(invite::show(visit))).needs(&rpc::CREATE_PRINCIPAL),
        Route::post("invite", |visit| Box::pin(invite::submit(visit))).needs(&rpc::CREATE_PRINCIPAL),
        // No id begins with `-`.
        Route::get("people/-/new", |visit| Box::pin(add::show(visit))).needs(&rpc::CREATE_PRINCIPAL),
        Route::post("people/-/new", |visit| Box::pin(add::submit(visit))).needs(&rpc::CREATE_PRINCIPAL),
        Route::get("people/{id}", |visit| Box::pin(person::show(visit))).needs(&rpc::GET_PRINCIPAL),
        Route::get("people/{id}/new-key", |visit| Box::pin(new_key::show(visit))).needs(&rpc::CREATE_KEY),
        Route::post("people/{id}/new-key", |visit| Box::pin(new_key::submit(visit))).needs(&rpc::CREATE_KEY),
        Route::post("people/{id}/credential", |visit| Box::pin(account::submit(visit)))
            .needs(&rpc::RESET_CREDENTIAL),
        Route::get("groups", |visit| Box::pin(groups::show(visit))).needs(&rpc::LIST_GROUPS),
        Route::get("roles", |visit| Box::pin(roles::show(visit))).needs(&roles_methods::LIST_ROLES),
        Route::get("roles/{id}", |visit| Box::pin(role::show(visit))).needs(&roles_methods::GET_ROLE),
        Route::post("roles/{id}", |visit| Box::pin(role_form::submit(visit)))
            .needs(&roles_methods::GET_ROLE)
            .guard(|visit, _| crate::tools::may_change_access(visit)),
        Route::get(role_form::NEW_PATH, |visit| Box::pin(role_form::show_new(visit)))
            .needs(&roles_methods::GET_ROLE)
            .guard(|visit, _| crate::tools::may_change_access(visit)),
        Route::post(role_form::NEW_PATH, |visit| Box::pin(role_form::submit(visit)))
            .needs(&roles_methods::GET_ROLE)
            .guard(|visit, _| crate::tools::may_change_access(visit)),
    ]
}
