//! A node as the source of a backup: a follower if there is one, to spare the leader.

use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use only1mcp_backup::{Chunks, Origin, Replaced, SegmentChunk, SegmentChunks, Source};
use only1mcp_domain::ids::Digest;
use only1mcp_proto::admin as pb;
use only1mcp_storage::StoredFile;
use parking_lot::Mutex;

use crate::audit::without_deadline;
use crate::client::session::{Connection, Session};
use crate::client::write::WriteArgs;
use crate::error::code;
use crate::output::Output;

pub(super) struct NodeSource {
    session: Session,
    write: WriteArgs,
    /// Whether an image was requested already. Each further request is a write of its own.
    requested: AtomicBool,
    includes_recordings: bool,
    /// From the header of the last image.
    recording_ids: Mutex<Vec<Digest>>,
}

/// Turns a status into an error. `Replaced` means that payloads were dropped from the segment meanwhile, and that a new
/// image is needed, which names the new segment.
fn failed(status: tonic::Status, name: &StoredFile) -> anyhow::Error {
    match code(&status).as_str() {
        "SEGMENT_REPLACED" => Replaced { first: name.first }.into(),
        _ => status.into(),
    }
}

impl NodeSource {
    /// Connects to a follower, or with `here` to the node of the endpoint and no other.
    pub(super) async fn open(
        connection: &Connection,
        output: Output,
        here: bool,
        write: WriteArgs,
    ) -> anyhow::Result<Self> {
        let session = Session::open(connection, output).await?;
        if here {
            return Ok(Self::of(session, write));
        }
        let status = session.call_once(pb::StatusRequest {}).await?;
        for address in followers(&status) {
            let endpoint = format!("https://{address}");
            let other = Connection { endpoint: vec![endpoint.clone()], ..connection.clone() };
            let opened = Session::open(&other, output).await;
            match opened {
                Ok(session) if session.call_once(pb::StatusRequest {}).await.is_ok() => {
                    return Ok(Self::of(session, write));
                }
                Ok(_) => eprintln!("warning: {endpoint} does not answer; trying another node"),
                Err(error) => eprintln!("warning: {error:#}; trying another node"),
            }
        }
        Ok(Self::of(session, write))
    }

    fn of(session: Session, write: WriteArgs) -> Self {
        Self {
            session,
            write,
            requested: AtomicBool::new(false),
            includes_recordings: false,
            recording_ids: Mutex::default(),
        }
    }

    pub(super) fn with_recordings(self, includes_recordings: bool) -> Self {
        Self { includes_recordings, ..self }
    }

    pub(super) fn session(&self) -> &Session {
        &self.session
    }
}

/// Returns the administrative addresses of reachable followers, the most recent first; none if the asked node is itself
/// a follower.
fn followers(status: &pb::StatusResponse) -> Vec<String> {
    if status.leader.is_some_and(|leader| leader != status.node) {
        return Vec::new();
    }
    let others = status.members.iter().filter(|member| {
        !member.leader
            && member.id != status.node
            && member.reachable == Some(true)
            && member.role != "removed"
            && !member.admin_address.is_empty()
    });
    let mut others: Vec<_> = others.collect();
    others.sort_by_key(|member| member.lag_entries.unwrap_or(u64::MAX));
    others.into_iter().map(|member| member.admin_address.clone()).collect()
}

impl Source for NodeSource {
    fn image(&self) -> BoxFuture<'_, anyhow::Result<(Origin, Chunks)>> {
        Box::pin(async move {
            let again = self.requested.swap(true, Ordering::Relaxed);
            let write = if again { self.write.with_new_command_id() } else { self.write };
            let request =
                pb::CreateBackupRequest { options: write.options(), recordings: self.includes_recordings };
            // All attempts have the same command id. Once the stream has begun, it is not requested again.
            let request = without_deadline(request);
            let mut parts = self.session.send(request).await?;
            let first = parts.message().await?.and_then(|part| part.header);
            let header = first.ok_or_else(|| anyhow::anyhow!("the backup begins without a header"))?;
            let ids = header.recordings.iter().flat_map(|files| &files.ids);
            let ids =
                ids.map(|id| <[u8; 32]>::try_from(id.as_ref()).map(Digest)).collect::<Result<_, _>>()?;
            *self.recording_ids.lock() = ids;
            let id: Result<[u8; 32], _> = header.cluster_id.as_ref().try_into();
            let origin = Origin {
                cluster_id: id.map(Digest).map_err(|_| anyhow::anyhow!("the cluster is not formed yet"))?,
                cluster_name: header.cluster_name,
                epoch: header.epoch,
                node: header.node,
                version: header.version,
                log_index: header.log_index,
                created_at_ms: only1mcp_tls::host::HostClock.now_ms(),
            };
            let frames = parts.map(|part| Ok(part?.frame));
            let pieces: Chunks = Box::pin(frames);
            Ok((origin, pieces))
        })
    }

    fn recording_ids(&self) -> BoxFuture<'_, anyhow::Result<Vec<Digest>>> {
        Box::pin(async { Ok(self.recording_ids.lock().clone()) })
    }

    fn recording_file(&self, id: Digest) -> BoxFuture<'_, anyhow::Result<Bytes>> {
        Box::pin(async move {
            let address = Bytes::copy_from_slice(&id.0);
            let request =
                without_deadline(pb::ReadSegmentRequest { address, recordings: true, ..Default::default() });
            let mut responses = self.session.call_once(request).await?;
            let mut content = Vec::new();
            while let Some(response) = responses.message().await? {
                content.extend_from_slice(&response.chunk);
            }
            Ok(content.into())
        })
    }

    fn segment<'a>(
        &'a self,
        name: &'a StoredFile,
        offset: u64,
    ) -> BoxFuture<'a, anyhow::Result<SegmentChunks>> {
        Box::pin(async move {
            let (first, address) = (name.first.0, Bytes::copy_from_slice(&name.address.0));
            let request = without_deadline(pb::ReadSegmentRequest {
                first,
                address,
                offset,
                accept_compressed: true,
                recordings: false,
            });
            let answer = self.session.call_once(request).await;
            let responses = answer.map_err(|status| failed(status, name))?;
            let name = *name;
            Ok(responses
                .map(move |response| response.map(SegmentChunk::from).map_err(|status| failed(status, &name)))
                .boxed())
        })
    }
}
