//! Watches a directory of records. Changes made while this node leads are applied with the permissions of the
//! configured service account. Earlier differences and manual edits are only reported as drift, because mounted
//! directories update at different times on different nodes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use anyhow::Context as _;
use only1mcp_admin::ports::SourceAddress;
use only1mcp_consensus::Handle;
use only1mcp_domain::ids::SourceId;
use only1mcp_files::{Document, Sources};
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::records_client::RecordsClient;
use parking_lot::Mutex;
use tokio::time::{Duration, sleep};
use tonic::service::Routes;
use tonic::{Request, Status};

use crate::config::FollowConfig;
use crate::host::HostEntropy;

/// The polling interval. A change is applied once two consecutive polls find the same content.
const LOOK_INTERVAL: Duration = Duration::from_secs(5);
/// Polls between two comparisons with the stored records.
const LOOKS_PER_COMPARISON: u32 = 12;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Records named in the log. `ctl diff` shows all.
const NAMED_MAX: usize = 10;
/// The default source for files that name none.
const SOURCE: &str = "folder";

/// The directory's status, for metrics. Zero on nodes that do not lead.
#[derive(Default, Debug)]
pub struct DirectoryStatus {
    /// Records that differ from the directory.
    pub differences: AtomicU64,
    /// The directory could not be read, compared or applied.
    pub failed: AtomicBool,
    /// The differences of each tenant that has some; `None` until this node has compared the directory as the leader.
    by_tenant: Mutex<Option<BTreeMap<String, u64>>>,
}

impl DirectoryStatus {
    /// Without a directory, no record can differ.
    pub fn new(is_followed: bool) -> Self {
        Self { by_tenant: Mutex::new((!is_followed).then(BTreeMap::new)), ..Self::default() }
    }

    pub fn by_tenant(&self) -> Option<BTreeMap<String, u64>> {
        self.by_tenant.lock().clone()
    }

    fn set_by_tenant(&self, differences: Option<BTreeMap<String, u64>>) {
        *self.by_tenant.lock() = differences;
    }
}

#[derive(Clone)]
pub struct Follower {
    pub config: FollowConfig,
    pub handle: Handle,
    pub routes: Routes,
    pub status: Arc<DirectoryStatus>,
}

/// The action to take after a poll.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    Nothing,
    /// This node became the leader, or the comparison interval has passed.
    Compare,
    Apply,
}

/// The directory contents seen since this node became the leader.
struct Watch<C> {
    /// The content that was last compared or applied.
    known: Option<C>,
    /// The content of the previous poll, if it was new.
    new: Option<C>,
    looks: u32,
    /// The last step failed.
    failed: Option<Step>,
}

impl<C: PartialEq> Watch<C> {
    fn new() -> Self {
        Self { known: None, new: None, looks: 0, failed: None }
    }

    fn step(&mut self, content: C) -> Step {
        self.looks = self.looks.saturating_add(1);
        let Some(known) = &self.known else {
            self.known = Some(content);
            return Step::Compare;
        };
        if *known != content {
            if self.new.as_ref() == Some(&content) {
                (self.known, self.new, self.looks) = (Some(content), None, 0);
                return Step::Apply;
            }
            self.new = Some(content);
            return Step::Nothing;
        }
        self.new = None;
        if self.looks < LOOKS_PER_COMPARISON {
            return Step::Nothing;
        }
        self.looks = 0;
        self.failed.take().unwrap_or(Step::Compare)
    }
}

/// Restricts files to the configured environment variables and to files inside the directory.
struct Limited<'c>(&'c FollowConfig);

impl Sources for Limited<'_> {
    fn variable(&self, name: &str) -> Result<String, String> {
        if !self.0.variables.iter().any(|allowed| allowed == name) {
            return Err(format!("{name} is not among the node's apply.variables"));
        }
        std::env::var(name).map_err(|_| format!("the node has no environment variable {name}"))
    }

    fn file(&self, path: &Path) -> Result<String, String> {
        only1mcp_text::read(&self.inside(path)?)
            .map(|text| text.to_string())
            .map_err(|error| error.to_string())
    }

    fn image(&self, path: &Path) -> Result<Vec<u8>, String> {
        only1mcp_files::read_image(&self.inside(path)?)
    }
}

impl Limited<'_> {
    fn inside(&self, path: &Path) -> Result<PathBuf, String> {
        let real = |path: &Path| path.canonicalize().map_err(|error| format!("{}: {error}", path.display()));
        let (directory, file): (PathBuf, PathBuf) = (real(&self.0.folder)?, real(path)?);
        if !file.starts_with(&directory) {
            return Err(format!("{} is outside of the directory that the node follows", path.display()));
        }
        Ok(file)
    }
}

fn read(config: &FollowConfig) -> Result<Document, String> {
    let loaded = Document::load(&config.folder, &config.tenant, &Limited(config));
    loaded.map_err(|faults| faults.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))
}

/// Reads the directory and the key as the node would, and returns a summary.
pub fn check(config: &FollowConfig) -> anyhow::Result<String> {
    let document = read(config).map_err(|problem| anyhow::anyhow!("apply.folder: {problem}"))?;
    only1mcp_text::read(&config.key_file).context("apply.key_file")?;
    Ok(format!("{} records in {}", document.records.len(), config.folder.display()))
}

impl Follower {
    /// Follows the directory until the node stops.
    pub async fn run(self) {
        let (mut watch, mut last_problem) = (Watch::new(), String::new());
        loop {
            sleep(LOOK_INTERVAL).await;
            let status = self.handle.status();
            if status.leader != Some(status.node) {
                watch = Watch::new();
                self.report(0, false);
                self.status.set_by_tenant(None);
                continue;
            }
            let loaded = self.load().await;
            let step = watch.step(loaded.clone());
            if step == Step::Nothing {
                continue;
            }
            let done = match loaded {
                Ok(request) => self.take(step, request).await,
                Err(problem) => Err(problem),
            };
            watch.failed = done.is_err().then_some(step);
            self.report(*done.as_ref().unwrap_or(&0), done.is_err());
            let problem = done.err().unwrap_or_default();
            if !problem.is_empty() && problem != last_problem {
                let directory = self.config.folder.display();
                tracing::warn!(code = "FOLDER_NOT_APPLIED", folder = %directory, problem, "the followed directory has no effect");
            }
            last_problem = problem;
        }
    }

    fn report(&self, differences: u64, failed: bool) {
        self.status.differences.store(differences, Ordering::Relaxed);
        self.status.failed.store(failed, Ordering::Relaxed);
    }

    async fn load(&self) -> Result<pb::ApplyRequest, String> {
        let config = self.config.clone();
        let loaded = tokio::task::spawn_blocking(move || read(&config)).await;
        let document = loaded.map_err(|error| error.to_string())??;
        if self.config.prune {
            document.check_for_prune().map_err(|fault| fault.to_string())?;
        }
        let mut request = pb::ApplyRequest { prune: self.config.prune, in_parts: true, ..document.request() };
        if request.source.is_empty() {
            SOURCE.clone_into(&mut request.source);
        }
        Ok(request)
    }

    /// Compares or applies, and returns how many records differ afterwards.
    async fn take(&self, step: Step, request: pb::ApplyRequest) -> Result<u64, String> {
        // At first there is nothing that an older directory could undo.
        let is_own = |source: &SourceId| {
            source.as_str().split_once('/').is_some_and(|(_, source)| source == request.source)
        };
        let is_first = !self.handle.state().sources.values().any(is_own);
        if step != Step::Apply && !is_first {
            let compared = self.send(pb::ApplyRequest { dry_run: true, ..request }).await?;
            return Ok(self.report_drift(&compared));
        }
        let mut changed = 0;
        loop {
            let part = self.send(request.clone()).await?;
            changed += part.differences.len();
            if part.left == 0 {
                break;
            }
        }
        if changed > 0 {
            tracing::info!(changed, folder = %self.config.folder.display(), "records were changed to match the followed directory");
        }
        self.status.set_by_tenant(Some(BTreeMap::new()));
        Ok(0)
    }

    fn report_drift(&self, compared: &pb::ApplyResponse) -> u64 {
        let count = u64::try_from(compared.differences.len()).unwrap_or(u64::MAX);
        if count > 0 && count != self.status.differences.load(Ordering::Relaxed) {
            let name = |difference: &pb::RecordDifference| {
                let name = difference.name.clone().unwrap_or_default();
                format!("{} {}", name.kind, name.name)
            };
            let records: Vec<String> = compared.differences.iter().take(NAMED_MAX).map(name).collect();
            tracing::warn!(
                code = "FOLDER_DIFFERS", count, records = records.join(", "), folder = %self.config.folder.display(),
                "records differ from the followed directory; `ctl apply -f` would make them equal"
            );
        }
        let mut by_tenant: BTreeMap<String, u64> = BTreeMap::new();
        for name in compared.differences.iter().filter_map(|difference| difference.name.as_ref()) {
            *by_tenant.entry(name.tenant.clone()).or_default() += 1;
        }
        self.status.set_by_tenant(Some(by_tenant));
        count.saturating_add(u64::from(compared.left))
    }

    /// Sends a request through the normal client request path, but without a socket.
    async fn send(&self, mut message: pb::ApplyRequest) -> Result<pb::ApplyResponse, String> {
        let key = only1mcp_text::read(&self.config.key_file).map_err(|error| error.to_string())?;
        let bearer = format!("Bearer {}", key.trim()).parse();
        let bearer = bearer.map_err(|_| "apply.key_file holds no API key".to_owned())?;
        let command_id = HostEntropy.bytes::<16>().to_vec().into();
        message.options = Some(pb::WriteOptions { command_id, ..Default::default() });
        let mut request = Request::new(message);
        request.metadata_mut().insert("authorization", bearer);
        request.extensions_mut().insert(SourceAddress(std::net::Ipv4Addr::LOCALHOST.into()));
        request.set_timeout(REQUEST_TIMEOUT);
        let mut client = RecordsClient::new(self.routes.clone());
        client
            .apply(request)
            .await
            .map(tonic::Response::into_inner)
            .map_err(|status: Status| status.message().to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: &str = "a";
    const B: &str = "b";

    #[test]
    fn change_is_applied_once_it_is_seen_twice() {
        let mut watch = Watch::new();
        // Content that existed when this node became the leader is only compared.
        assert_eq!(watch.step(A), Step::Compare);
        assert_eq!(
            [A, B, A, B, B, B].map(|content| watch.step(content)),
            [Step::Nothing, Step::Nothing, Step::Nothing, Step::Nothing, Step::Apply, Step::Nothing]
        );
    }

    #[test]
    fn directory_is_compared_now_and_then_and_what_failed_is_repeated() {
        let mut watch = Watch::new();
        let next = |watch: &mut Watch<&str>| {
            (0..LOOKS_PER_COMPARISON * 2).map(|_| watch.step(A)).find(|step| *step != Step::Nothing).unwrap()
        };
        assert_eq!((next(&mut watch), next(&mut watch)), (Step::Compare, Step::Compare));
        watch.failed = Some(Step::Apply);
        assert_eq!((next(&mut watch), next(&mut watch)), (Step::Apply, Step::Compare));
    }

    #[test]
    fn files_reach_only_named_variables_and_the_directory_itself() {
        let directory = tempfile::tempdir().unwrap();
        let followed = directory.path().join("followed");
        std::fs::create_dir(&followed).unwrap();
        std::fs::write(followed.join("token"), "inside").unwrap();
        std::fs::write(directory.path().join("secret"), "outside").unwrap();
        let config = FollowConfig {
            folder: followed.clone(),
            key_file: PathBuf::new(),
            tenant: String::new(),
            prune: false,
            variables: vec!["PATH".to_owned()],
        };
        let limited = Limited(&config);
        assert!(limited.variable("PATH").is_ok() && limited.variable("HOME").is_err());
        assert_eq!(limited.file(&followed.join("token")).unwrap(), "inside");
        for path in [followed.join("../secret"), directory.path().join("secret"), followed.join("none")] {
            assert!(limited.file(&path).is_err(), "{}", path.display());
        }
    }
}
