//! The arguments of the demo's tools and prompt, with bounds on everything that costs time or memory.

use rmcp::ErrorData;
use rmcp::schemars::{self, JsonSchema};
use serde::Deserialize;

/// The longest pause that a caller may ask for.
/// Units: milliseconds.
pub const PAUSE_MS_MAX: u64 = 60_000;
/// The maximum number of progress notifications of one call.
pub const STEPS_MAX: u32 = 1_000;
/// The largest text of `big`. With the JSON around it, it is smaller than the largest message that a gateway accepts
/// from an upstream.
/// Units: bytes.
pub const BIG_BYTES_MAX: u32 = 8 << 20;

#[derive(Debug, Deserialize, JsonSchema)]
pub struct Echo {
    /// The text to return.
    pub text: String,
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct Slow {
    /// How long to wait, in milliseconds; at most 60,000.
    pub ms: u64,
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct Progress {
    /// How many progress notifications to send; at most 1,000.
    pub steps: u32,
    /// The delay after each, in milliseconds; at most 60,000.
    #[serde(default = "default_step_ms")]
    pub step_ms: u64,
}

fn default_step_ms() -> u64 {
    50
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct Fail {
    /// The reason to return.
    #[serde(default = "default_reason")]
    pub reason: String,
}

fn default_reason() -> String {
    "this tool always fails".to_owned()
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct Big {
    /// The size of the text, in bytes; at most 8,388,608.
    pub bytes: u32,
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct Greet {
    /// Whom to greet.
    pub name: String,
}

#[derive(JsonSchema)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct SampleInput {
    /// What to look for or work on.
    pub text: String,
}

/// Returns `value`, or an error if it is greater than `max`.
pub fn at_most<T: PartialOrd + std::fmt::Display>(name: &str, value: T, max: T) -> Result<T, ErrorData> {
    if value > max {
        return Err(ErrorData::invalid_params(format!("{name} is {value}; at most {max} is allowed"), None));
    }
    Ok(value)
}
