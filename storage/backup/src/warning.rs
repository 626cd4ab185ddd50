//! Warnings of code that both the command line and a node run.

/// Logs a warning in a node, which must not wait for its output, and prints it otherwise.
pub(crate) fn warn(text: &str) {
    if tracing::dispatcher::has_been_set() {
        tracing::warn!("{text}");
    } else {
        eprintln!("warning: {text}");
    }
}
