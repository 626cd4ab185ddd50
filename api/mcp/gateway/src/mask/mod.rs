//! What a caller gets of an answer for which the evaluator has named masks. Start at `answer.rs`.

mod answer;
#[cfg(test)]
mod fuzz_tests;
mod output_schema;
mod parts;
mod plan;
mod roots;
mod tasks;
mod walk;

pub(crate) use answer::{Masked, mask_answer};
pub(crate) use output_schema::keep_acceptable;
pub(crate) use tasks::{check_task, has_masks};
