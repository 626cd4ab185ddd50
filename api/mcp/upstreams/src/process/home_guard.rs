//! Keeps a process from answering out of a home directory that other nodes would not find. INVARIANT: P11

use std::sync::Arc;

use only1mcp_sandbox::{Home, HomeStatus};
use tokio::task::spawn_blocking;
use tokio::time::{Duration, sleep};

use crate::connector::Connector;
use crate::process::id_scanner::IdScanner;
use crate::process::lines::OutputLine;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// After that many checks without output, the disk is read only at every such check.
const CHECKS_PER_IDLE_SCAN: u64 = 10;
const ENDED: &str = "its home directory was deleted, or is on another node now";
const NOT_RECORDED: &str = "the cluster could not record which node has its data";

pub struct HomeGuard {
    pub(crate) home: Arc<Home>,
    pub(crate) connector: Connector,
}

impl HomeGuard {
    /// Returns false if the directory holds data that could not be claimed.
    pub async fn settle(home: Arc<Home>, connector: &Connector) -> bool {
        Self { home, connector: connector.clone() }.claim_data().await != Err(NOT_RECORDED)
    }

    pub(crate) fn home(&self) -> &Home {
        &self.home
    }

    /// Returns whether the directory is known to hold data. Before an answer, which may confirm a write, it looks.
    /// Errors: why the line must not leave.
    pub(crate) async fn check_before(&self, line: &OutputLine) -> Result<bool, &'static str> {
        match (self.status(), line) {
            (HomeStatus::Unclaimed, OutputLine::Text(text)) if IdScanner::scan(text).is_none() => Ok(false),
            _ => self.claim_data().await,
        }
    }

    /// Claims the directory if it holds data, and returns whether it does.
    pub(crate) async fn claim_data(&self) -> Result<bool, &'static str> {
        if self.status() == HomeStatus::Unclaimed {
            let home = self.home.clone();
            if !spawn_blocking(move || home.has_data()).await.unwrap_or(true) {
                return Ok(false);
            }
            if !self.connector.access.claim_home(self.home.claim.clone()).await {
                // Another process in the same directory may have been first.
                self.connector.cluster.catch_up().await;
            }
        }
        match self.status() {
            HomeStatus::Claimed => Ok(true),
            HomeStatus::Unclaimed => Err(NOT_RECORDED),
            HomeStatus::Ended => Err(ENDED),
        }
    }

    /// Waits until the directory must not be used any more. Meanwhile it claims what a server saves after its answer.
    pub(crate) async fn ended(&self) -> &'static str {
        let mut checks = 0_u64;
        while self.status() != HomeStatus::Ended {
            sleep(CHECK_INTERVAL).await;
            checks += 1;
            if checks < CHECKS_PER_IDLE_SCAN || checks.is_multiple_of(CHECKS_PER_IDLE_SCAN) {
                let _ = self.claim_data().await;
            }
        }
        ENDED
    }

    fn status(&self) -> HomeStatus {
        self.home.status(&self.connector.cluster.state())
    }
}
