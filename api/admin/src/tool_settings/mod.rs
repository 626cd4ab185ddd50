//! The settings of tools by tool rather than by record. `survey.rs` reads them. `plan.rs` turns a change into ordinary
//! records, and checks with the evaluator that they have the intended effect.

mod access;
mod approval;
mod callers;
mod catalog;
mod draft;
mod evaluator;
mod groups;
mod plan;
mod price;
mod rules;
mod safeguards;
mod status;
mod survey;

pub(crate) use plan::plan;
pub(crate) use survey::survey;
