//! `ctl audit verify`: has one node recompute its chain, range by range. Each request takes about a second, so a chain of
//! any length fits the time limits, and nodes of every version can answer.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use only1mcp_domain::audit::ChainError;
use only1mcp_domain::hex;
use only1mcp_proofs::exported::Head;
use only1mcp_proofs::{Checkpoint, Note};
use only1mcp_proto::admin as pb;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::{Duration, Instant, sleep};
use tonic::Code;

use super::WALK;
use super::progress::{Progress, cannot_resume, read_state, write_state};
use crate::client::session::Session;

/// The bounds of a range. Each is twice or half as long as the one before, depending on the time that one took.
const RANGE_EVENTS_MIN: u64 = 2_048;
const RANGE_EVENTS_MAX: u64 = 1 << 20;
const RANGE_TIME: Duration = Duration::from_secs(1);
/// How often a range is requested again, a second apart, while the node is busy or is fetching a segment.
const RETRIES_MAX: u32 = 30;

#[derive(Args, Debug)]
pub(crate) struct VerifyArgs {
    /// First event; 0: from the beginning.
    #[arg(long, default_value_t = 0)]
    from_index: u64,
    /// Last event; 0: up to the head.
    #[arg(long, default_value_t = 0)]
    to_index: u64,
    /// A checkpoint that you have verified. The chain must contain it, and only later events are recomputed.
    #[arg(long, value_name = "FILE", conflicts_with = "from_index")]
    since: Option<PathBuf>,
    /// Save the progress in this file, and continue from it if it exists. After a complete run, the next one recomputes
    /// only new events.
    #[arg(long, value_name = "FILE", conflicts_with = "from_index")]
    state: Option<PathBuf>,
}

/// The content of a state file.
#[derive(Serialize, Deserialize)]
struct State {
    node: u64,
    verified: Head,
}

struct Walk<'w> {
    session: &'w Session,
    state_file: Option<&'w Path>,
    /// The node whose copy of the chain is verified, once it is known.
    node: Option<u64>,
}

pub(super) async fn run(session: &Session, args: VerifyArgs) -> anyhow::Result<()> {
    let mut walk = Walk { session, state_file: args.state.as_deref(), node: None };
    let checkpoint = match &args.since {
        Some(path) => Some(checkpoint_head(path).with_context(|| path.display().to_string())?),
        None => None,
    };
    // A saved state decides where the walk starts, but the chain must still contain the checkpoint.
    let (start, checkpoint) = match walk.load()? {
        Some(saved) => (Some(saved), checkpoint),
        None => (checkpoint, None),
    };
    let request = pb::GetAuditHeadRequest { consistency: None };
    let head = session.call_once(request).await?.index;
    if let Some(checkpoint) = checkpoint.filter(|checkpoint| checkpoint.index > 0)
        && let Some(failure) = walk.check_start(&checkpoint, head).await?
    {
        return report(session, &failure);
    }
    let mut from = args.from_index;
    if let Some(start) = start.filter(|start| start.index > 0) {
        let (index, to) = (start.index, args.to_index);
        ensure!(to == 0 || to >= index, "--to-index {to} is before event {index}, which is already verified");
        if let Some(failure) = walk.check_start(&start, head).await? {
            return report(session, &failure);
        }
        from = index.saturating_add(1);
    }
    report(session, &walk.verify(from.max(1), args.to_index, head).await?)
}

fn checkpoint_head(path: &Path) -> anyhow::Result<Head> {
    let checkpoint = Checkpoint::parse(&Note::parse(&only1mcp_text::read(path)?)?.text)?;
    Ok(Head { index: checkpoint.tree.size, hash: checkpoint.chain.to_string() })
}

impl Walk<'_> {
    fn load(&mut self) -> anyhow::Result<Option<Head>> {
        let Some(path) = self.state_file else { return Ok(None) };
        let Some(text) = read_state(path)? else { return Ok(None) };
        let state =
            serde_json::from_str::<State>(&text).ok().filter(|state| state.verified.parse().is_some());
        let state = state.ok_or_else(|| cannot_resume(path, "it is not the state of `ctl audit verify`"))?;
        self.node = Some(state.node);
        Ok(Some(state.verified))
    }

    fn save(&self, answer: &pb::VerifyAuditResponse) -> anyhow::Result<()> {
        let (Some(path), Some(node)) = (self.state_file, self.node) else { return Ok(()) };
        let verified = Head { index: answer.to_index, hash: hex::encode(&answer.hash) };
        write_state(path, &(serde_json::to_string(&State { node, verified })? + "\n"))
    }

    /// Checks that the chain still has the event that was verified earlier. Returns the failure if it has not.
    async fn check_start(
        &mut self,
        start: &Head,
        head: u64,
    ) -> anyhow::Result<Option<pb::VerifyAuditResponse>> {
        let index = start.index.min(head);
        let answer = self.request(index, index, 0).await?;
        let fault = if !answer.valid {
            return Ok(Some(answer));
        } else if index < start.index {
            ChainError::Truncated { expected: start.index, found: head }
        } else if hex::encode(&answer.hash) != start.hash {
            ChainError::Forked { index }
        } else {
            return Ok(None);
        };
        Ok(Some(pb::VerifyAuditResponse {
            valid: false,
            fault: fault.to_string(),
            fault_index: start.index,
            ..answer
        }))
    }

    /// Returns the answers for all ranges as one.
    async fn verify(&mut self, from: u64, to: u64, head: u64) -> anyhow::Result<pb::VerifyAuditResponse> {
        let end = if to == 0 { head } else { to };
        let mut progress = Progress::new("verifying", from - 1, end);
        let (mut next, mut length) = (from, RANGE_EVENTS_MIN);
        loop {
            // The last request has the user's bound, so the node refuses a wrong one, and compares its own head.
            let last = Some(next.saturating_add(length - 1)).filter(|last| *last < end && end <= head);
            let (began, is_first) = (Instant::now(), next == from);
            let answer = match self
                .request(next, last.unwrap_or(to), if is_first { 0 } else { RETRIES_MAX })
                .await
            {
                Err(error) if !is_first => {
                    return Err(error
                        .context(format!("stopped after events {from} to {}, which are valid", next - 1)));
                }
                answer => answer?,
            };
            if answer.valid {
                self.save(&answer)?;
            }
            if !answer.valid || last.is_none() {
                return Ok(pb::VerifyAuditResponse {
                    from_index: from,
                    events: next - from + answer.events,
                    ..answer
                });
            }
            progress.show(answer.to_index);
            next = next.saturating_add(length);
            length = if began.elapsed() < RANGE_TIME { length * 2 } else { length / 2 };
            length = length.clamp(RANGE_EVENTS_MIN, RANGE_EVENTS_MAX);
        }
    }

    async fn request(
        &mut self,
        from_index: u64,
        to_index: u64,
        mut retries: u32,
    ) -> anyhow::Result<pb::VerifyAuditResponse> {
        let answer = loop {
            let mut request = tonic::Request::new(pb::VerifyAuditRequest { from_index, to_index });
            request.set_timeout(self.session.timeout.max(WALK));
            match self.session.call_once(request).await {
                Err(status)
                    if retries > 0
                        // The node has waited for such a segment itself.
                        && only1mcp_client::error_code(&status) != "AUDIT_SEGMENT_LACKING"
                        && matches!(status.code(), Code::Unavailable | Code::ResourceExhausted) =>
                {
                    retries -= 1;
                    sleep(Duration::from_secs(1)).await;
                }
                answer => break answer?,
            }
        };
        let answered = answer.read.as_ref().map_or(0, |read| read.node);
        let expected = *self.node.get_or_insert(answered);
        ensure!(
            answered == expected,
            "the earlier events were verified on node {expected}, but node {answered} answers: name node {expected} \
             alone with --endpoint, or start over (NODE_CHANGED)"
        );
        Ok(answer)
    }
}

fn report(session: &Session, answer: &pb::VerifyAuditResponse) -> anyhow::Result<()> {
    let record = json!({
        "valid": answer.valid, "events": answer.events, "from_index": answer.from_index, "to_index": answer.to_index,
        "hash": hex::encode(&answer.hash), "fault": answer.fault, "fault_index": answer.fault_index,
        "node": answer.read.as_ref().map(|read| read.node),
    });
    if !answer.valid {
        if !session.printer.is_table() {
            session.printer.record(&record)?;
        }
        bail!("the chain is not valid at event {}: {}", answer.fault_index, answer.fault);
    }
    let sentence = format!(
        "valid: events {} to {} ({} in all); the last hash is {}",
        answer.from_index,
        answer.to_index,
        answer.events,
        hex::encode(&answer.hash)
    );
    session.printer.done(&sentence, &record)
}
