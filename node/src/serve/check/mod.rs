//! `only1mcp serve --check`: whether a node can start from its configuration, without starting it.
//!
//! Everything is read as the node would read it, and nothing is written. `files` checks certificates, keys and tokens;
//! `host` checks directories, ports and the clock.

mod files;
mod host;
mod report;

use std::path::Path;
use std::process::ExitCode;

use report::CheckReport;

use crate::config::NodeConfig;
use crate::host::HostClock;
use crate::serve::watch::follow_directory;
use crate::telemetry;

/// Prints each check, and a remedy for each problem. Succeeds only if there is no problem.
pub async fn check(path: &Path) -> ExitCode {
    let mut report = CheckReport::default();
    match NodeConfig::read(path) {
        Ok(config) => check_all(&config, &mut report).await,
        Err(error) => report.add("configuration", Err(error.into())),
    }
    println!("{report}");
    if report.wrong() == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

async fn check_all(config: &NodeConfig, report: &mut CheckReport) {
    let now_ms = HostClock.now_ms();
    let problems = config.problems();
    if problems.is_empty() {
        report.add("configuration", Ok(format!("of node {}", config.name)));
    }
    for problem in problems {
        report.add("configuration", Err(problem.into()));
    }
    report.add_if_wrong("log", telemetry::filter(&config.log).map(drop));
    report.add("clock", host::clock(config, now_ms));
    files::certificates(config, now_ms, report);
    if let Some(dir) = &config.http.domains_dir {
        for problem in crate::tls::Domains::default().reload(dir).await {
            report.add("http.domains_dir", Err(problem.into()));
        }
    }
    if let Some(path) = &config.http.country_database {
        let opened = only1mcp_network::Countries::open(path).map(|_| path.display().to_string());
        report.add("http.country_database", opened.map_err(Into::into));
    }
    let directory = host::DirectoryState::open(config);
    report.add("data_dir", directory.check(config));
    report.add("keys", files::keys(config, &directory).await);
    report.add("membership", files::membership(config, &directory));
    if let Some(apply) = &config.apply {
        report.add("apply", follow_directory::check(apply));
    }
    report.add_if_wrong("control_socket", host::control_socket(config));
    host::ports(config, &directory, report);
}
