//! Sends generation keys to members that lack them, over mutually authenticated peer connections.
//!
//! The requesting node must be a member, and must sign the request with the signing key that the log records for it.
//! Both are checked on the state that a quorum confirms, so that a removed node gets no key from a node that lags
//! behind. Only the current generation and the offered one are given, never one that is to be destroyed. The key is
//! encrypted for the requesting node alone.

use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use only1mcp_consensus::{GenerationHandler, Handle};
use only1mcp_domain::State;
use only1mcp_domain::ids::{Digest, NodeId};
use only1mcp_keys::{Handover, KeyRequester, generation_check, hand_over, question};
use only1mcp_proofs::verifies;
use only1mcp_proto::peer;
use only1mcp_storage::Key32;
use tokio::time::{Duration, Instant, timeout};
use tonic::Status;

use super::keys::PersonalKeys;

/// The timeout for one answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout for a quorum to confirm the membership.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(3);

/// Answers requests for keys once this node's own keys are open.
#[derive(Clone, Default)]
pub struct GenerationService(pub Arc<OnceLock<Arc<PersonalKeys>>>);

impl GenerationHandler for GenerationService {
    fn fetch(
        &self,
        request: peer::FetchGenerationRequest,
    ) -> BoxFuture<'_, Result<peer::FetchGenerationResponse, Status>> {
        Box::pin(async move {
            let keys = self.0.get().ok_or_else(|| Status::unavailable("the node starts"))?;
            let state = confirmed(keys.handle()).await?;
            let handover = Handover {
                from: NodeId(request.from),
                to: keys.handle().node(),
                generation: request.generation,
            };
            let Some(check) = authorize(&state, &handover, &request)? else {
                return Ok(peer::FetchGenerationResponse::default());
            };
            let key = keys.generation(request.generation).filter(|key| generation_check(key) == check);
            let Some(key) = key else { return Ok(peer::FetchGenerationResponse::default()) };
            let sealed = hand_over(&handover, &request.public, &key)
                .map_err(|error| Status::invalid_argument(error.to_string()))?;
            tracing::info!(to = %handover.from, generation = request.generation, "the key of a generation was handed over");
            Ok(peer::FetchGenerationResponse { sealed: sealed.into() })
        })
    }
}

/// Returns the current state, confirmed by a quorum.
async fn confirmed(handle: &Handle) -> Result<Arc<State>, Status> {
    let deadline = Instant::now() + CONFIRM_TIMEOUT;
    let unsure = |_| Status::unavailable("no quorum confirms who is a member");
    let index = handle.read_index(deadline).await.map_err(unsure)?;
    handle.wait_applied(index, deadline).await.map_err(unsure)
}

/// Returns the check value of the key to give; `None` if there is no such key to give.
/// Errors: the requesting node may not have the key.
fn authorize(
    state: &State,
    handover: &Handover,
    request: &peer::FetchGenerationRequest,
) -> Result<Option<Digest>, Status> {
    let refused = |why: &'static str| {
        tracing::warn!(code = "GENERATION_REFUSED", node = %handover.from, why, "a key of a generation was refused");
        Status::permission_denied(why)
    };
    if !state.is_member(handover.from) {
        return Err(refused("it is not a member"));
    }
    let record = state.nodes.get(&handover.from).map(|record| &record.value);
    let Some(signing) = record.and_then(|record| record.signing_key) else {
        return Err(Status::unavailable("its signing key is not known yet"));
    };
    if !verifies(signing, &question(handover, &request.public), &request.signature) {
        return Err(refused("the request is not signed by that node"));
    }
    let erasure = &state.erasure;
    let offered = erasure.offer.map(|offer| (offer.generation, offer.check));
    let in_force = erasure.check.map(|check| (erasure.generation, check));
    let given = in_force.into_iter().chain(offered).find(|(number, _)| *number == handover.generation);
    Ok(given.map(|(_, check)| check))
}

/// Fetches a generation key from the first of `nodes` that has it. A key that does not match `check` is ignored.
pub(super) async fn fetch(
    handle: &Handle,
    nodes: impl Iterator<Item = NodeId>,
    generation: u32,
    check: &Digest,
) -> Option<Key32> {
    let signer = handle.signer()?;
    for node in nodes.filter(|node| *node != handle.node()) {
        let Some(mut peer) = handle.peer(node) else { continue };
        let handover = Handover { from: handle.node(), to: node, generation };
        let Ok(asking) = KeyRequester::new(handover) else { continue };
        let request = peer::FetchGenerationRequest {
            from: handle.node().0,
            generation,
            public: asking.public().to_vec().into(),
            signature: signer.sign(&question(&handover, asking.public())).to_vec().into(),
        };
        let answer = match timeout(REQUEST_TIMEOUT, peer.fetch_generation(request)).await {
            Ok(Ok(answer)) => answer.into_inner(),
            Ok(Err(status)) => {
                tracing::debug!(%node, status = status.message(), "the member returned no key for the generation");
                continue;
            }
            Err(_) => continue,
        };
        if answer.sealed.is_empty() {
            continue;
        }
        match asking.open(&answer.sealed) {
            Ok(key) if generation_check(&key) == *check => return Some(key),
            Ok(_) => {
                tracing::warn!(code = "GENERATION_KEY_WRONG", %node, generation, "the member returned a key that does not match the log");
            }
            Err(error) => {
                tracing::warn!(code = "GENERATION_KEY_WRONG", %node, generation, %error, "cannot decrypt the member's response");
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::{GenerationOffer, NodeRecord, NodeRole};
    use only1mcp_domain::state::Versioned;
    use only1mcp_domain::time::TimestampMs;
    use only1mcp_proofs::SigningKey;
    use tonic::Code;

    use super::*;

    const PUBLIC: [u8; 32] = [9; 32];

    fn signer(node: u64) -> SigningKey {
        SigningKey::from_seed([u8::try_from(node).unwrap(); 32])
    }

    /// A state of four nodes: the third was removed, and the fourth has no known signing key. Generation 2 is in force,
    /// and 3 is offered.
    fn state() -> State {
        let mut state = State::default();
        for id in 1..=4 {
            let record = NodeRecord {
                id: NodeId(id),
                name: format!("node-{id}"),
                peer_address: String::new(),
                admin_address: String::new(),
                http_address: String::new(),
                region: String::new(),
                zone: String::new(),
                version: String::new(),
                role: if id == 3 { NodeRole::Removed } else { NodeRole::Voter },
                joined_at: TimestampMs(0),
                signing_key: (id != 4).then(|| signer(id).public()),
            };
            state.nodes.insert(NodeId(id), Versioned { revision: 1, value: record });
        }
        state.erasure.generation = 2;
        state.erasure.check = Some(Digest([2; 32]));
        state.erasure.offer =
            Some(GenerationOffer { generation: 3, check: Digest([3; 32]), node: NodeId(1) });
        state
    }

    fn asked(from: u64, generation: u32, signed_by: u64) -> (Handover, peer::FetchGenerationRequest) {
        let handover = Handover { from: NodeId(from), to: NodeId(1), generation };
        let signature = signer(signed_by).sign(&question(&handover, &PUBLIC));
        let request = peer::FetchGenerationRequest {
            from,
            generation,
            public: PUBLIC.to_vec().into(),
            signature: signature.to_vec().into(),
        };
        (handover, request)
    }

    fn answer(from: u64, generation: u32, signed_by: u64) -> Result<Option<Digest>, Code> {
        let (handover, request) = asked(from, generation, signed_by);
        authorize(&state(), &handover, &request).map_err(|status| status.code())
    }

    #[test]
    fn member_gets_generation_in_force_and_offered() {
        assert_eq!(answer(2, 2, 2), Ok(Some(Digest([2; 32]))));
        assert_eq!(answer(2, 3, 2), Ok(Some(Digest([3; 32]))));
        for other in [0, 1, 4] {
            assert_eq!(answer(2, other, 2), Ok(None));
        }
    }

    #[test]
    fn others_get_no_generation() {
        assert_eq!(answer(3, 2, 3), Err(Code::PermissionDenied), "it was removed");
        assert_eq!(answer(9, 2, 9), Err(Code::PermissionDenied), "nobody knows it");
        assert_eq!(answer(4, 2, 4), Err(Code::Unavailable), "its key is not known");
        assert_eq!(answer(2, 2, 1), Err(Code::PermissionDenied), "another's signature");
        // A signed request cannot be sent to another node, or reused for another generation or key pair.
        let (handover, request) = asked(2, 2, 2);
        let refused = |handover: &Handover, request: &peer::FetchGenerationRequest| {
            authorize(&state(), handover, request).map_err(|status| status.code())
                == Err(Code::PermissionDenied)
        };
        assert!(refused(&Handover { to: NodeId(2), ..handover }, &request));
        assert!(refused(&Handover { generation: 3, ..handover }, &request));
        let other = peer::FetchGenerationRequest { public: vec![8; 32].into(), ..request.clone() };
        assert!(refused(&handover, &other));
        let unsigned = peer::FetchGenerationRequest { signature: Default::default(), ..request };
        assert!(refused(&handover, &unsigned));
    }
}
