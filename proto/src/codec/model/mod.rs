//! The records of the state, with one file for each kind. `From` converts a domain type to its message, and `TryFrom`
//! converts it back.

mod api_key;
mod budget;
mod call_conditions;
mod constraint;
mod event;
mod grant;
mod inspection;
mod issuer;
mod model_provider;
mod node;
mod policy;
pub(crate) mod price;
mod principal;
mod recording;
mod role;
mod rule;
mod settings;
mod tenant;
mod upstream;
mod upstream_oauth;
mod upstream_tls;
mod webhook;
