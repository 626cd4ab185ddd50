//! Principals and their credentials: `ctl principal`, `key`, `provider`, `login`, `whoami` and `subject`.

mod account_access;
pub(crate) mod group;
pub(crate) mod key;
pub(crate) mod login;
pub(crate) mod principal;
pub(crate) mod provider;
pub(crate) mod subject;
mod subject_export;
pub(crate) mod whoami;
