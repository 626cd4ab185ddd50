//! `cargo xtask`: checks, tests, measures, soaks and packs this repository, for people and for CI.
//!
//! Each command prints on stderr which tools it starts. The tools print their results on stdout. The exit code is that
//! of the tool whose result counts.

mod bench;
mod check;
mod conversions;
mod dist;
mod docs;
mod fault_soak;
mod fuzz_targets;
mod gateway_imports;
mod layers;
mod layout;
mod measurement;
mod mechanisms;
mod membership;
mod peers;
mod portability;
mod run;
mod scripts;
mod shared_build;
mod soak;
mod suite;
mod system_packages;
#[cfg(test)]
mod systemd;
mod upgrade_soak;
mod workspace;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

#[derive(Parser)]
#[command(
    name = "cargo xtask",
    bin_name = "cargo xtask",
    about = "Check, test, measure, soak and pack Only1MCP"
)]
struct Cli {
    #[command(subcommand)]
    task: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Checks formatting, clippy, the scripts' linters and the repository's layout; changes no source file.
    Check(check::CheckArgs),
    /// Formats the code and applies what clippy can fix by itself.
    Fix,
    /// Regenerates the reference pages for commands, configuration, errors and metrics from the code.
    Docs,
    /// Finds or installs the peers, builds, and runs the default tests; `--all` runs every tier.
    Test(suite::TestArgs),
    /// Runs one benchmark in an optimized build, or lists them.
    Bench(bench::BenchArgs),
    /// Runs the simulation's fuzzer with new seeds each time, or another long test.
    Soak(soak::SoakArgs),
    /// Finds or installs the executables that tests use as peers, and lists them.
    Peers {
        /// Also those of the extended tests.
        #[arg(long)]
        all: bool,
    },
    /// Builds a release: tarball, Debian package, container image, clients, SBOM and checksums.
    Dist(dist::DistArgs),
    /// Builds only the client, `only1`: on Linux for every system, and on macOS for macOS.
    Clients(dist::ClientsArgs),
    /// Publishes a release: the image and the chart to a registry, and the files on GitHub.
    Publish(dist::PublishArgs),
}

fn main() -> ExitCode {
    let result = match Cli::parse().task {
        Task::Check(args) => check::check(&args),
        Task::Fix => check::fix(),
        Task::Docs => docs::generate(),
        Task::Test(args) => suite::test(&args),
        Task::Bench(args) => bench::bench(&args),
        Task::Soak(args) => soak::soak(&args),
        Task::Peers { all } => peers::show(all),
        Task::Dist(args) => dist::dist(&args),
        Task::Clients(args) => dist::clients(&args),
        Task::Publish(args) => dist::publish(&args),
    };
    match result {
        Ok(code) => code,
        Err(error) => {
            run::say(&format!("failed: {error:#}"));
            ExitCode::FAILURE
        }
    }
}
