//! Keeps a request from giving anybody more rights, fewer conditions, a wider scope or a longer life than it is entitled
//! to give. INVARIANT: P10
//!
//! Start at `entitlement.rs`, which compares what a change gives with what its issuer holds. `rights.rs` finds both
//! sides. `records.rs`, `credentials.rs`, `offers.rs`, `scopes.rs`, `own_rules.rs` and `rule_inputs.rs` say what each
//! change gives.

pub(super) mod credentials;
pub(super) mod disabling;
pub(super) mod entitlement;
mod exemptions;
pub(crate) mod issuer;
pub(super) mod later_rights;
pub(super) mod offers;
pub(super) mod own_rules;
pub(super) mod records;
mod rights;
pub(super) mod rotation;
mod rule_inputs;
mod scopes;
pub(super) mod temporary_keys;
mod terms;
pub(super) mod withheld;

pub(super) use rights::Steps;
