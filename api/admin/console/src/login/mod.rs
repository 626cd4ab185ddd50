//! Logging in and out, below `/console/-/`. `page.rs` renders the login page, and `steps.rs` serves it and its targets.
//! Providers, passwords and second factors are the tenant's own login, in `api/identity/login`.

mod page;
mod steps;
mod target;

pub(crate) use page::Notice;
pub(crate) use steps::{redirect_to_login, refuse_other_tenant, serve};
