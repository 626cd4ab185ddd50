//! What a caller gets of an answer for which the evaluator has named masks. Start at `answer.rs`.

mod answer;
#[cfg(test)]
mod fuzz_tests;
mod output_schema;
mod parts;
mod plan;
mod roots;
mod side_channels;
mod walk;

pub(crate) use answer::{Masked, mask_answer};
pub(crate) use output_schema::keep_acceptable;
pub(crate) use plan::hides_data;
pub(crate) use side_channels::{as_masked, check_task, has_masks, without_data};
