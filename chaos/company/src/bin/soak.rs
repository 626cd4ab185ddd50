//! `cargo xtask soak --years N`: prints progress on stderr and the report on stdout.

use std::process::ExitCode;

use clap::{Parser, ValueEnum};
use only1mcp_company::{Options, soak};
use tracing_subscriber::EnvFilter;

/// Runs a simulated company on an accelerated clock. Fails on any refusal, and on state that grows with time.
#[derive(Parser)]
#[command(bin_name = "cargo xtask soak")]
struct Cli {
    #[command(flatten)]
    options: Options,
    /// Format of the report.
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

#[derive(Clone, Copy, ValueEnum)]
enum Output {
    Text,
    Json,
}

fn main() -> anyhow::Result<ExitCode> {
    let cli = Cli::parse();
    tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::from_default_env())
        .with_writer(std::io::stderr)
        .init();
    let began = tokio::time::Instant::now();
    let report = soak(&cli.options, &|line| eprintln!("[{:>5} s] {line}", began.elapsed().as_secs()))?;
    match cli.output {
        Output::Text => println!("{report}"),
        Output::Json => println!("{}", serde_json::to_string_pretty(&report)?),
    }
    Ok(if report.passed { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
