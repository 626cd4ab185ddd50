//! Connects the recorder to the node's keys, its disk, the other members and administration.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_cluster::{RecordingSearch, RecordingsPort};
use only1mcp_consensus::{Handle, RecordingHandler};
use only1mcp_domain::State;
use only1mcp_domain::activity::NoticeKind;
use only1mcp_domain::ids::{CallId, NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::{CallPart, EncryptedSlot};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::Enforcer;
use only1mcp_node_protocols::erasure::PersonalKeys;
use only1mcp_proto::peer;
use only1mcp_recordings::{Host, Options, Peers, Recorder};
use only1mcp_storage::{Segments, StorageError};
use tokio::time::Duration;
use tonic::Status;

use crate::config::NodeConfig;
use crate::host::HostEntropy;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
const FILE_TIMEOUT: Duration = Duration::from_secs(30);

/// Creates the node's recorder. `enforcer` is set before the first call.
pub fn recorder(
    config: &NodeConfig,
    (handle, personal): (&Handle, &Arc<PersonalKeys>),
    files: Arc<dyn Segments>,
    enforcer: Arc<OnceLock<Arc<Enforcer>>>,
) -> Arc<Recorder> {
    let limits = config.recordings.unwrap_or_default();
    let options = Options {
        process: u64::from_be_bytes(HostEntropy.bytes()),
        bytes_max: limits.bytes_max,
        tenant_bytes_max: limits.tenant_bytes_max,
        background: handle.background().clone(),
        without_secrets: only1mcp_inspection::without_secrets,
    };
    let node = Arc::new(RecorderNode {
        handle: handle.clone(),
        personal: personal.clone(),
        enforcer,
        directory: config.data_dir.clone(),
        disk_low_bytes: config.disk_low_bytes,
    });
    Recorder::new(options, files, node.clone(), node)
}

struct RecorderNode {
    handle: Handle,
    personal: Arc<PersonalKeys>,
    enforcer: Arc<OnceLock<Arc<Enforcer>>>,
    directory: PathBuf,
    /// Above the space at which calls are refused, so that recordings do not bring the node there.
    disk_low_bytes: u64,
}

impl Host for RecorderNode {
    fn state(&self) -> Arc<State> {
        self.handle.state()
    }

    fn encrypt(&self, person: &(TenantId, PrincipalId), fields: &[(&str, &str)]) -> Option<EncryptedSlot> {
        self.personal.encrypt_for(person, fields)
    }

    fn has_disk_space(&self) -> bool {
        crate::serve::watch::disk_watch::has_spare_room(&self.directory, self.disk_low_bytes)
    }

    fn alarm(&self, text: String) {
        if let Some(enforcer) = self.enforcer.get() {
            enforcer.notice(NoticeKind::Alarm, text);
        }
    }
}

impl Peers for RecorderNode {
    fn others(&self) -> Vec<NodeId> {
        let state = self.handle.state();
        state
            .nodes
            .keys()
            .copied()
            .filter(|node| *node != self.handle.node() && state.is_member(*node))
            .collect()
    }

    fn list(
        &self,
        node: NodeId,
        after: Option<peer::RecordingCursor>,
    ) -> BoxFuture<'_, Option<peer::ListRecordingFilesResponse>> {
        let request = peer::ListRecordingFilesRequest { from: self.handle.node().0, after };
        Box::pin(self.handle.ask_in_bulk(node, ANSWER_TIMEOUT, move |mut client| async move {
            client.list_recording_files(request).await
        }))
    }

    fn fetch(&self, node: NodeId, name: Bytes) -> BoxFuture<'_, Option<peer::FetchRecordingFileResponse>> {
        let request = peer::FetchRecordingFileRequest { from: self.handle.node().0, name };
        Box::pin(self.handle.ask_in_bulk(node, FILE_TIMEOUT, move |mut client| async move {
            client.fetch_recording_file(request).await
        }))
    }

    fn find(
        &self,
        node: NodeId,
        wanted: peer::RecordingName,
    ) -> BoxFuture<'_, Option<peer::FindRecordingResponse>> {
        let request = peer::FindRecordingRequest { from: self.handle.node().0, name: Some(wanted) };
        Box::pin(self.handle.ask_in_bulk(node, ANSWER_TIMEOUT, move |mut client| async move {
            client.find_recording(request).await
        }))
    }
}

/// Serves the recorder to other members and to administration.
pub struct RecordingService(pub Arc<Recorder>);

fn unreadable(error: StorageError) -> Status {
    Status::unavailable(error.to_string())
}

impl RecordingHandler for RecordingService {
    fn list(
        &self,
        request: peer::ListRecordingFilesRequest,
    ) -> BoxFuture<'_, Result<peer::ListRecordingFilesResponse, Status>> {
        Box::pin(async move { self.0.list_files(request.after).await.map_err(unreadable) })
    }

    fn fetch(
        &self,
        request: peer::FetchRecordingFileRequest,
    ) -> BoxFuture<'_, Result<peer::FetchRecordingFileResponse, Status>> {
        Box::pin(async move { self.0.fetch_file(&request.name).await.map_err(unreadable) })
    }

    fn find(
        &self,
        request: peer::FindRecordingRequest,
    ) -> BoxFuture<'_, Result<peer::FindRecordingResponse, Status>> {
        Box::pin(async move { self.0.find_here(request.name.unwrap_or_default()).await.map_err(unreadable) })
    }
}

impl RecordingsPort for RecordingService {
    fn find(&self, call: CallId, admitted_at: TimestampMs, part: CallPart) -> BoxFuture<'_, RecordingSearch> {
        Box::pin(self.0.find(call, admitted_at, part))
    }
}
