//! References to secrets that a secret manager keeps. Records hold the reference, and each node reads the value itself.
//!
//! `template.rs` has the written and the stored form, and `fields.rs` lists the fields that take secrets.

mod fields;
mod template;

pub use fields::{HasSecrets, SecretField, SecretFormat};
pub use template::{Manager, Reference, Template, is_reference, is_stored_reference, starts_reference};
