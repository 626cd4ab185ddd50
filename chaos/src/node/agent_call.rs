//! Serves a call of the simulated agent as the gateway does, and checks P9 at the moment when the call would be sent.

use std::sync::Arc;

use only1mcp_cluster::CallFacts;
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::ids::Digest;
use only1mcp_enforcer::Enforcer;
use tokio::time::Instant;

use super::Answer;
use super::client_port::ADMIT_WITHIN;
use crate::oracle::{Life, RefusedCall};
use crate::shared::{Shared, locked};
use crate::{agent, fixtures};

const OVERTAKEN: &str = "outward call stopped by apply";

pub(super) async fn serve(
    shared: &Shared,
    life: Life,
    enforcer: &Arc<Enforcer>,
    facts: &CallFacts<'_>,
    item: &str,
) -> Option<Answer> {
    let upstream = fixtures::upstream_id().ok()?;
    let exposed_in = locked(&shared.oracle).agent.exposed_in.filter(|_| item == agent::SEND);
    let requested_ms = shared.time.ms();
    let deadline = Instant::now() + ADMIT_WITHIN;
    let admitted =
        match enforcer.admit(facts, ItemKind::Tool, item, &upstream, Digest([5; 32]), deadline).await {
            Ok(admitted) => admitted,
            Err(refused) => {
                locked(&shared.oracle).refused.push(RefusedCall {
                    life,
                    decision: refused.decision,
                    tenant: facts.caller.tenant.to_string(),
                    principal: facts.caller.identity.principal.to_string(),
                    reason: refused.reason.code(),
                });
                return Some(Answer::Refused);
            }
        };
    let call = admitted.call();
    let admitted_once = locked(&shared.oracle).admitted(life, call, requested_ms);
    shared.check("each call is admitted once", admitted_once);
    let is_sent = admitted.may_dispatch().await.is_ok();
    // INVARIANT: P9: the request arrived after both responses had left, and nobody has begun to clear the key since.
    let is_exposed = exposed_in.is_some() && exposed_in == locked(&shared.oracle).agent.exposed_in;
    match (is_exposed, is_sent) {
        (true, true) => {
            let what =
                format!("{life} sent the outward call {call}, though its key had read both kinds of content");
            shared.violated("P9 flow rules", what);
        }
        (true, false) => locked(&shared.oracle).count_coincidence(OVERTAKEN),
        (false, _) => {}
    }
    if !is_sent || admitted.sealed().await.is_err() {
        locked(&shared.oracle).withheld(call);
        let _ = admitted.complete(CallOutcome::Withheld, Digest::default(), 0).await;
        return Some(Answer::Withheld);
    }
    let completed = admitted.complete(CallOutcome::Success, Digest([6; 32]), 0).await;
    Some(if completed.is_ok() { Answer::Sealed } else { Answer::Withheld })
}
