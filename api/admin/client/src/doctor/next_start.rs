//! Reports whether a member could start again.

use super::findings::Findings;
use super::metrics::Metrics;

pub(super) const METRICS: [&str; 2] = ["restart_check_failed", "restart_pending"];

pub(super) fn check(name: &str, metrics: &Metrics, found: &mut Findings) {
    for sample in metrics.samples("restart_check_failed") {
        let why = match sample.label("check") {
            "configuration" => "its configuration file is missing or invalid".to_owned(),
            "keys" => "its key file or key service does not open its key ring".to_owned(),
            "data_dir" => "its data directory is damaged, full or not accessible".to_owned(),
            "records" => "its Raft log or journal is damaged".to_owned(),
            field => format!("`{field}` cannot be used"),
        };
        let advice = "do not stop it; its log has the cause under RESTART_BLOCKED";
        found.wrong("RestartBlocked", name, format!("could not start again: {why}"), advice);
    }
    let fields: Vec<&str> = metrics.samples("restart_pending").map(|sample| sample.label("field")).collect();
    if !fields.is_empty() {
        found.note(name, format!("changes that need a restart: {}", fields.join(", ")));
    }
}
