//! Merges what upstreams say about their own use into the instructions that a client gets with its session.

use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::{ListKind, expose_name};
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::Session;
use tokio::time::{Duration, Instant, timeout_at};

use crate::catalog::{Catalog, fair_share};
use crate::ports::CallerInfo;

impl Catalog {
    pub(crate) async fn instructions(
        self: &Arc<Self>,
        caller: &CallerInfo,
        session: Option<&Arc<Session>>,
    ) -> String {
        let upstreams = self.directory.offered_to(caller);
        let patience = self.pool.start_patience(&upstreams);
        let parts = join_all(
            upstreams.iter().map(|upstream| self.instructions_of(upstream, caller, session, patience)),
        )
        .await;
        fair_share::join(parts.into_iter().flatten().collect()).trim_end().to_owned()
    }

    async fn instructions_of(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        caller: &CallerInfo,
        session: Option<&Arc<Session>>,
        patience: Duration,
    ) -> Option<String> {
        let known = self.pool.upstream_state(upstream).known.of(session.map(|session| session.audience()));
        let until = known.needed_since() + ms(self.config.instructions_ms_max).max(patience);
        // The list stays cached, and the session would ask for it next.
        let tools = match known.list(ListKind::Tools) {
            Some(tools) => tools,
            None if until <= Instant::now() => return None,
            None => timeout_at(until, self.pool.items_within(upstream, session, ListKind::Tools, patience))
                .await
                .ok()?
                .ok()?,
        };
        tools.items.iter().find(|tool| self.pipeline.may_list(caller, &tool.item, tool.hints()).is_some())?;
        let own = || Some(self.pool.slot(upstream, session)?.open_connection()?.known.clone());
        let has_data = || session.is_some_and(|session| self.pool.has_data(upstream, session));
        let is_own = upstream.is_personal() || (known.instructions().is_none() && has_data());
        let known = if is_own { own()? } else { known };
        let text = self.pinned_instructions(upstream, &known.instructions()?)?;
        if !caller.sees_prefixes() {
            return Some(text);
        }
        let prefix = expose_name(&upstream.id, "");
        Some(format!("# Tools and prompts whose names begin with {prefix}\n\n{text}\n\n"))
    }
}
