//! The cluster that `dev` starts, derived from the command line and from what an earlier start left in the directory.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};

use crate::config::NodeConfig;
use crate::dev::DevArgs;
use crate::dev::ports::Ports;

const NODES: u16 = 3;
const NODES_MAX: u16 = 7;
const BASE_PORT: u16 = 7_100;

/// The cluster to start.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    pub nodes: u16,
    pub ports: Ports,
    pub plaintext: bool,
    /// Numbers of the nodes that are members, or were about to form their cluster. Empty if no cluster was begun in the
    /// directory.
    pub members: Vec<u16>,
}

impl Plan {
    /// Errors: the directory holds a cluster that does not match the command line.
    pub fn of(args: &DevArgs, dir: &Path) -> anyhow::Result<Self> {
        let members: Vec<u16> =
            (1..=NODES_MAX).filter(|number| data(dir, *number).join("identity").exists()).collect();
        // A user's own CA or configuration is neither used nor overwritten.
        ensure!(
            was_used(dir) || !(dir.join("pki").exists() || config(dir, 1).exists()),
            "{} has `pki` or `node-1.yaml`, and `only1mcp dev` did not make them: use another --dir",
            dir.display()
        );
        if members.is_empty() {
            return Ok(Self {
                nodes: args.nodes.unwrap_or(NODES),
                ports: Ports { base: args.base_port.unwrap_or(BASE_PORT) },
                plaintext: args.plaintext,
                members,
            });
        }
        let nodes = (1..=NODES_MAX).take_while(|number| config(dir, *number).exists()).count();
        let nodes = u16::try_from(nodes)?;
        let first = NodeConfig::load(&config(dir, 1))?;
        let base = first
            .http
            .listen
            .port()
            .checked_sub(10)
            .context("node-1.yaml has a different port than dev assigned")?;
        let shown = dir.display();
        ensure!(
            args.nodes.is_none_or(|asked| asked == nodes),
            "{shown} holds a cluster of {nodes} nodes: omit --nodes, or use another --dir"
        );
        ensure!(
            args.base_port.is_none_or(|asked| asked == base),
            "{shown} holds a cluster with base port {base}, which cannot change: omit --base-port, or use another --dir"
        );
        ensure!(
            !args.plaintext || first.keys.plaintext,
            "{shown} holds an encrypted cluster; use another --dir"
        );
        Ok(Self { nodes, ports: Ports { base }, plaintext: first.keys.plaintext, members })
    }
}

/// The log of the demo server. It shows that `dev` used the directory, because this server is started first.
pub fn demo_log(dir: &Path) -> PathBuf {
    dir.join("demo.log")
}

/// Whether `dev` ever started a cluster in this directory.
pub fn was_used(dir: &Path) -> bool {
    demo_log(dir).exists()
}

pub fn config(dir: &Path, number: u16) -> PathBuf {
    dir.join(format!("node-{number}.yaml"))
}

/// A node's data directory.
pub fn data(dir: &Path, number: u16) -> PathBuf {
    dir.join(format!("node-{number}"))
}
