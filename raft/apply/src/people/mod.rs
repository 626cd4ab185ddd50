//! User lifecycle: logins, credentials, provisioning and impersonation. Start at `login.rs`.

pub(super) mod administrators;
pub(super) mod ending;
pub(crate) mod expiry;
mod extended_roles;
pub(crate) mod group_members;
pub(crate) mod group_records;
pub(crate) mod groups;
pub(super) mod leak;
pub(super) mod lease;
pub(super) mod leftovers;
pub(super) mod login;
pub(super) mod own_key;
pub(super) mod person;
pub(super) mod proof;
pub(super) mod provision;
pub(super) mod run;
pub(super) mod run_as;
pub(super) mod withdrawal;
