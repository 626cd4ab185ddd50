//! Command output: progress on standard error, results on standard output.

use std::fmt::Display;
use std::io::Write as _;
use std::process::ExitCode;

/// Prints a line about progress. A full or closed standard error does not stop the command.
pub fn progress(text: impl Display) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

/// Prints an error with all its causes, and returns the exit code of a failure.
pub fn failure(error: &anyhow::Error) -> ExitCode {
    let causes: Vec<String> = error.chain().map(ToString::to_string).collect();
    let text = format!("error: {}", causes.join("\n  because: "));
    if !crate::telemetry::end_with(&text) {
        progress(text);
    }
    ExitCode::FAILURE
}
