//! Counts what the product refused. The company asks only for what it is entitled to, so every refusal is a failure.

use serde::Serialize;

/// All refusals of one operation with one code.
#[derive(Clone, Debug, Serialize)]
pub struct Refusal {
    pub operation: &'static str,
    pub code: &'static str,
    /// The message of the first one.
    pub message: String,
    pub first_day: u64,
    pub count: u64,
}

#[derive(Default)]
pub struct Refusals {
    /// The current day of the run, from 1; 0 while the company is set up.
    pub day: u64,
    /// In the order of their first occurrence.
    pub list: Vec<Refusal>,
}

impl Refusals {
    pub fn record(&mut self, operation: &'static str, code: &'static str, message: &dyn std::fmt::Display) {
        match self.list.iter_mut().find(|known| (known.operation, known.code) == (operation, code)) {
            Some(known) => known.count += 1,
            None => {
                let message = message.to_string();
                self.list.push(Refusal { operation, code, message, first_day: self.day, count: 1 });
            }
        }
    }
}

impl std::fmt::Display for Refusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { operation, code, message, first_day, count } = self;
        write!(f, "{operation}: {code} from day {first_day}, {count} times: {message}")
    }
}
