//! The ports of a development cluster: ten for each node, and one for the demo server.

use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;

use anyhow::{Context as _, bail};
use only1mcp_storage::{DataDirectory, StorageError};
use tokio::time::{Duration, Instant, sleep};

use crate::dev::plan;
use crate::print;

/// How long nodes may take to shut down after their `dev` process was killed.
const NODES_END_MAX: Duration = Duration::from_secs(15);
/// The same for the demo server, which has no work to finish.
const DEMO_ENDS_MAX: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(50);

/// The ports from `base`: the demo server's first, then the nodes' in steps of ten.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ports {
    pub base: u16,
}

impl Ports {
    pub fn demo(self) -> u16 {
        self.base
    }

    /// Returns the HTTP port of node `number`, counted from 1.
    pub fn http(self, number: u16) -> anyhow::Result<u16> {
        let port = number.checked_mul(10).and_then(|offset| self.base.checked_add(offset));
        port.filter(|port| *port <= u16::MAX - 2).context("--base-port is too high")
    }

    pub fn peer(self, number: u16) -> anyhow::Result<u16> {
        Ok(self.http(number)?.saturating_add(1))
    }

    pub fn admin(self, number: u16) -> anyhow::Result<u16> {
        Ok(self.http(number)?.saturating_add(2))
    }

    fn all(self, nodes: u16) -> anyhow::Result<Vec<(u16, String)>> {
        let mut all = vec![(self.demo(), "the demo server".to_owned())];
        for number in 1..=nodes {
            for port in [self.http(number)?, self.peer(number)?, self.admin(number)?] {
                all.push((port, format!("node {number}")));
            }
        }
        Ok(all)
    }

    /// Waits until no process of a killed `dev` remains and every port is free.
    /// Errors: another process uses a port.
    pub async fn wait_free(self, dir: &Path, nodes: u16, has_cluster: bool) -> anyhow::Result<()> {
        let all = self.all(nodes)?;
        let began = Instant::now();
        let until = began + NODES_END_MAX;
        let mut reported = false;
        while (1..=nodes).any(|number| is_node_running(&dir.join(format!("node-{number}")))) {
            if Instant::now() >= until {
                bail!("nodes still run on {}: stop them first", dir.display());
            }
            if !std::mem::replace(&mut reported, true) {
                print::progress("waiting for nodes of a previous run to stop …");
            }
            sleep(POLL).await;
        }
        let until = if plan::was_used(dir) { Instant::now() + DEMO_ENDS_MAX } else { began };
        let taken = |(port, _): &&(u16, String)| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_err();
        while let Some((port, owner)) = all.iter().find(taken) {
            if Instant::now() < until {
                sleep(POLL).await;
                continue;
            }
            let instead = if has_cluster {
                "this cluster keeps its ports; --dir DIR --base-port PORT creates another one"
            } else {
                "or give another --base-port"
            };
            bail!(
                "port {port}, which {owner} needs, is taken: stop the process that listens on it; {instead}"
            );
        }
        Ok(())
    }
}

fn is_node_running(data: &Path) -> bool {
    matches!(DataDirectory::existing(data), Err(StorageError::Locked { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_high_ports_are_refused() {
        let highest = Ports { base: u16::MAX - 2 - 30 };
        assert_eq!(highest.admin(3).unwrap(), u16::MAX);
        assert!(Ports { base: highest.base + 1 }.http(3).is_err());
    }

    #[tokio::test]
    async fn error_names_the_taken_port_and_the_remedy() {
        let directory = tempfile::tempdir().unwrap();
        let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let port = taken.local_addr().unwrap().port();
        let refused =
            Ports { base: port }.wait_free(directory.path(), 0, false).await.unwrap_err().to_string();
        assert!(refused.contains(&format!("port {port}, ")) && refused.contains("--base-port"), "{refused}");
        drop(taken);
        Ports { base: port }.wait_free(directory.path(), 0, false).await.unwrap();
    }
}
