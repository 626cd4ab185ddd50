//! The settings of tools by tool rather than by record. `survey.rs` reads them. `plan.rs` turns a change into ordinary
//! records, and checks with the evaluator that they have the intended effect.

mod access;
mod approval;
mod callers;
mod catalog;
mod draft;
mod error;
mod evaluator;
mod groups;
mod plan;
mod plan_request;
mod price;
mod rules;
mod safeguards;
mod scope;
mod status;
mod survey;

pub(crate) use plan_request::plan;
pub(crate) use survey::survey;
