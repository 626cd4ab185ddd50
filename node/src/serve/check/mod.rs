//! `only1mcp serve --check`: whether a node can start from its configuration, without starting it.
//!
//! Everything is read as the node would read it, and nothing is written. `files` checks certificates, keys and tokens;
//! `host` checks directories, ports and the clock; `stored` checks the files in the data directory. A running node
//! repeats the checks through `running`.

mod files;
mod host;
mod report;
pub(super) mod running;
mod stored;

use std::path::Path;
use std::process::ExitCode;

use report::CheckReport;

use crate::config::NodeConfig;
use crate::host::HostClock;
use crate::serve::watch::follow_directory;
use crate::telemetry;

/// Prints each check, and a remedy for each problem. Succeeds only if there is no problem.
pub async fn check(path: &Path) -> ExitCode {
    let report = check_start(path).await;
    println!("{report}");
    if report.wrong() == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Checks the configuration file `path` and everything that it names. Its node may be running.
pub async fn check_start(path: &Path) -> CheckReport {
    let mut report = CheckReport::default();
    match NodeConfig::read(path) {
        Ok(config) => check_all(&config, &mut report).await,
        Err(error) => report.add("configuration", Err(error.into())),
    }
    report
}

async fn check_all(config: &NodeConfig, report: &mut CheckReport) {
    let directory = host::DirectoryState::open(config);
    check_files(config, &directory, report);
    report.add_if_wrong("records", stored::records(&directory));
    report.add("clock", host::clock(config, HostClock.now_ms()));
    if let Some(dir) = &config.http.domains_dir {
        for problem in crate::tls::Domains::default().reload(dir).await {
            report.add("http.domains_dir", Err(problem.into()));
        }
    }
    report.add("keys", Box::pin(files::keys(config, &directory)).await);
    if let Some(apply) = &config.apply {
        report.add("apply", follow_directory::check(apply));
    }
    host::ports(config, &directory, report);
}

/// The checks that are cheap, and whose failure prevents a start.
fn check_files(config: &NodeConfig, directory: &host::DirectoryState, report: &mut CheckReport) {
    let now_ms = HostClock.now_ms();
    let problems = config.problems();
    if problems.is_empty() {
        report.add("configuration", Ok(format!("of node {}", config.name)));
    }
    for problem in problems {
        report.add("configuration", Err(problem.into()));
    }
    report.add_if_wrong("log", telemetry::filter(&config.log).map(drop));
    files::certificates(config, now_ms, report);
    // Installed for the checks that connect. A running node keeps the settings with which it started.
    let outbound = config.outbound_settings().map(only1mcp_outbound::Settings::install);
    report.add_if_wrong("outbound", outbound.map_err(Into::into));
    if let Some(path) = &config.http.country_database {
        let opened = only1mcp_network::Countries::open(path).map(|_| path.display().to_string());
        report.add("http.country_database", opened.map_err(Into::into));
    }
    report.add("data_dir", directory.check(config));
    report.add("membership", files::membership(config, directory));
    report.add_if_wrong("control_socket", host::control_socket(config));
}
