//! `dev --sample-data`: gives the first node a history before it starts.
//!
//! A child process (`fill.rs`) writes it, so that no lock or thread of the stores outlives the work. It writes to a
//! directory of its own, which becomes the node's data directory only when it is complete.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context as _, ensure};
use only1mcp_sample::{DAYS, PEOPLE, TENANT};
use only1mcp_storage::atomic_file;
use tokio::io::{AsyncBufReadExt as _, BufReader};

use crate::dev::summary::SavedKeys;
use crate::dev::{files, plan};
use crate::{demo, print};

const PARTIAL: &str = "sample-data.partial";

/// Removes what an interrupted fill left.
pub fn remove_partial(dir: &Path) -> anyhow::Result<()> {
    let partial = dir.join(PARTIAL);
    if partial.exists() {
        print::progress("removing the incomplete sample data of an interrupted start …");
        std::fs::remove_dir_all(&partial).with_context(|| format!("cannot remove {}", partial.display()))?;
    }
    Ok(())
}

/// Creates the data directory of the first node, which must not be a member yet. Returns the keys, which are saved.
pub async fn create(dir: &Path, demo_port: u16) -> anyhow::Result<SavedKeys> {
    print::progress(format!("creating sample data: {DAYS} days of a company of {PEOPLE} people …"));
    let partial = dir.join(PARTIAL);
    let mut child = tokio::process::Command::new(std::env::current_exe().context("cannot find this binary")?)
        .arg("fill-sample-data")
        .arg("--config")
        .arg(plan::config(dir, 1))
        .arg("--data-dir")
        .arg(&partial)
        .arg("--upstream-url")
        .arg(format!("http://127.0.0.1:{demo_port}{}", demo::SAMPLE_PATH))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .process_group(0)
        .kill_on_drop(true)
        .spawn()
        .context("cannot start the process that creates the sample data")?;
    let mut output = BufReader::new(child.stdout.take().context("the process has no output")?).lines();
    let key = output.next_line().await?;
    // This also closes its standard input.
    let status = child.wait().await?;
    let failed = || format!("the sample data is incomplete ({status}): run the same command to start over");
    ensure!(status.success(), failed());
    let keys = SavedKeys { root_key: key.with_context(failed)?, tenants: Vec::new(), has_sample_data: true };
    // Saved first, because the next start takes the renamed directory for a cluster.
    keys.write(dir)?;
    if plan::data(dir, 1).exists() {
        files::set_aside(dir, "node-1")?;
    }
    atomic_file::publish(&partial, &plan::data(dir, 1))?;
    Ok(keys)
}

/// Returns the tools that the demo server offers as the company's upstreams.
pub fn tools() -> Vec<demo::SampleTool> {
    let tools = only1mcp_sample::TOOLS.iter().map(|tool| demo::SampleTool {
        upstream: tool.upstream(),
        name: tool.short_name(),
        description: tool.description,
    });
    tools.collect()
}

pub fn print_summary() {
    println!(
        "\nThe tenant `{TENANT}` holds sample data: {DAYS} generated days of a company of {PEOPLE} people."
    );
    println!("None of its people, calls or prices are real. Try, as the operator:\n");
    println!("  only1mcp ctl cost report --tenant {TENANT} --by cost-center,team --compare");
    println!("  only1mcp ctl cost forecast --tenant {TENANT}");
    println!("  only1mcp ctl budget forecast --tenant {TENANT}");
    println!("  only1mcp ctl alert replay --tenant {TENANT}");
    println!("  only1mcp ctl sql --tenant {TENANT} \\");
    println!(
        "    'SELECT user_id, tool_name, sum(total_cost) AS cost FROM cost_records GROUP BY 1, 2 ORDER BY 3 DESC LIMIT 5'"
    );
}
