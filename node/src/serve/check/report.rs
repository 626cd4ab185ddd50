//! The report of `serve --check`.

use std::fmt;

/// The results, one line for each.
#[derive(Default)]
pub struct CheckReport(Vec<(&'static str, Result<String, String>)>);

impl CheckReport {
    /// Adds a result. `what` is a field of the configuration, if there is one.
    pub fn add(&mut self, what: &'static str, result: anyhow::Result<String>) {
        self.0.push((what, result.map_err(|error| format!("{error:#}"))));
    }

    /// Adds a result only if it is an error.
    pub fn add_if_wrong(&mut self, what: &'static str, result: anyhow::Result<()>) {
        if let Err(error) = result {
            self.add(what, Err(error));
        }
    }

    /// Returns each check's name, with its description or its problem.
    pub fn results(&self) -> &[(&'static str, Result<String, String>)] {
        &self.0
    }

    pub fn as_json(&self) -> serde_json::Value {
        let checks = self.0.iter().map(|(what, result)| {
            let (Ok(detail) | Err(detail)) = result;
            serde_json::json!({ "check": what, "ok": result.is_ok(), "detail": detail })
        });
        serde_json::json!({ "sound": self.wrong() == 0, "checks": Vec::from_iter(checks) })
    }

    pub fn wrong(&self) -> usize {
        self.0.iter().filter(|(_, result)| result.is_err()).count()
    }
}

impl fmt::Display for CheckReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (what, result) in &self.0 {
            match result {
                Ok(text) => writeln!(f, "ok     {what:<14} {text}")?,
                Err(text) => writeln!(f, "WRONG  {what:<14} {text}")?,
            }
        }
        match self.wrong() {
            0 => f.write_str("The node can start."),
            1 => f.write_str("1 problem found."),
            more => write!(f, "{more} problems found."),
        }
    }
}
