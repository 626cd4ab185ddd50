//! Benchmark of encryption at rest: CPU time of a call in a cluster with it and in one without. Then the cost of a new
//! data key for a node that has stored a gibibyte.
//!
//! `cargo xtask bench protection [-- --seconds N --stored-mib N | --quick]`. Both clusters run all the time, and get
//! calls in turn.

mod rotation;

use crate::budgets::paired::{PAIRS, Paired};
use crate::common::cluster::{Cluster, Encryption};
use crate::common::{Args, binary, echo, temp_dir};

const FLAGS: [(&str, &str, &str); 1] =
    [("--stored-mib", "N", "the audit trail to fill before the key is rotated (1024)")];
const CLIENTS: usize = 32;
const STORED_MIB: u64 = 1_024;
const STORED_MIB_MAX: u64 = 10 * STORED_MIB;
const STORED_MIB_QUICK: u64 = 8;

#[tokio::main]
pub async fn main() {
    let args =
        Args::parse("bench protection: CPU time of a call with encryption at rest, and without", &FLAGS);
    let directory = temp_dir();
    tokio::select! {
        () = measure(&args, directory.path()) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

async fn measure(args: &Args, directory: &std::path::Path) {
    let quick = args.measured < std::time::Duration::from_secs(1);
    let stored_mib = match args.own.get("--stored-mib") {
        Some(text) => match text.parse() {
            Ok(mib @ 1..=STORED_MIB_MAX) => mib,
            _ => panic!("--stored-mib takes a number from 1 to {STORED_MIB_MAX}"),
        },
        None if quick => STORED_MIB_QUICK,
        None => STORED_MIB,
    };
    let echo = echo::start().await;
    println!(
        "CPU time of a call, all nodes together, {CLIENTS} clients, {PAIRS} pairs of {:?}",
        args.measured
    );
    for nodes in [1, 3] {
        let encrypted = Cluster::start(directory, nodes, echo, CLIENTS).await;
        let plaintext = Cluster::start_with(binary(), directory, nodes, echo, CLIENTS, Encryption::Off).await;
        for cluster in [&encrypted, &plaintext] {
            cluster.set_limits();
            cluster.seal_mode("sealed").await;
        }
        let (with, without) = ((&encrypted, &encrypted.targets[..]), (&plaintext, &plaintext.targets[..]));
        let paired = Paired::measure(&format!("{nodes} nodes"), with, without, args).await;
        println!(
            "\n{nodes} nodes, sealed\n  without   {:.0} µs\n  with      {:.0} µs",
            paired.without, paired.with
        );
        println!("  ratio     {paired}");
    }
    rotation::measure(directory, echo, args, stored_mib).await;
}
