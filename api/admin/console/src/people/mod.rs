//! People and service accounts, their groups, and roles. Changes of roles and grants lead to the editor of records,
//! which shows what they would have changed in past calls.

mod account;
mod add;
mod conditions;
mod grants;
mod groups;
mod keys;
mod list;
mod new_key;
mod permissions;
mod person;
mod role;
mod roles;

use only1mcp_design::icons;
use only1mcp_proto::admin::{principals_methods as rpc, roles_methods};

use crate::route::{Route, Section};

pub(crate) use permissions::permission_list;
pub(crate) use person::name;
pub(crate) use roles::role_name;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("people", |visit| Box::pin(list::show(visit))).needs(&rpc::LIST_PRINCIPALS).menu(
            Section::Administration,
            "People",
            icons::LuUsers,
        ),
        // No id begins with `-`.
        Route::get("people/-/new", |visit| Box::pin(add::show(visit))).needs(&rpc::CREATE_PRINCIPAL),
        Route::post("people/-/new", |visit| Box::pin(add::submit(visit))).needs(&rpc::CREATE_PRINCIPAL),
        Route::get("people/{id}", |visit| Box::pin(person::show(visit))).needs(&rpc::GET_PRINCIPAL),
        Route::get("people/{id}/new-key", |visit| Box::pin(new_key::show(visit))).needs(&rpc::CREATE_KEY),
        Route::post("people/{id}/new-key", |visit| Box::pin(new_key::submit(visit))).needs(&rpc::CREATE_KEY),
        Route::post("people/{id}/credential", |visit| Box::pin(account::submit(visit)))
            .needs(&rpc::RESET_CREDENTIAL),
        Route::get("groups", |visit| Box::pin(groups::show(visit))).needs(&rpc::LIST_GROUPS),
        Route::get("roles", |visit| Box::pin(roles::show(visit))).needs(&roles_methods::LIST_ROLES).menu(
            Section::Administration,
            "Roles",
            icons::LuIdCard,
        ),
        Route::get("roles/{id}", |visit| Box::pin(role::show(visit))).needs(&roles_methods::GET_ROLE),
    ]
}
