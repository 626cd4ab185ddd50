//! Starts upstreams before a client asks, and learns their lists.

use std::sync::Arc;

use only1mcp_domain::model::SessionMode;
use only1mcp_mcp_protocol::ListKind;
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_upstreams::fetch;
use tokio::time::timeout;

use crate::pool::UpstreamPool;
use crate::session::Slot;

impl UpstreamPool {
    pub fn warm_upstreams(self: &Arc<Self>) {
        let mut warm = self.directory.warm_upstreams();
        warm.retain(|upstream| upstream.tenant.is_system() || self.placement.runs_here(&upstream.tenant));
        for state in self
            .upstream_states()
            .iter()
            .filter(|state| state.upstream.handling.warm && !warm.contains(&state.upstream))
        {
            state.end_spare();
        }
        for upstream in warm.iter().filter(|_| !self.lifecycle.is_draining()) {
            let state = self.upstream_state(upstream);
            let Some(warming) = state.begin_warming() else { continue };
            let slot =
                self.slot(upstream, None).unwrap_or_else(|| Slot::new(state.clone(), &self.lifecycle.stop));
            let pool = self.clone();
            self.lifecycle.tasks.spawn(async move {
                let is_shared = state.upstream.session_mode == SessionMode::SharedStateless;
                if (is_shared || warming.is_first()) && slot.open_connection().is_none() {
                    let Ok(connection) = pool.connect(&slot, None).await else { return };
                    for kind in ListKind::ALL {
                        let _ = timeout(ms(pool.config.list_ms_max), fetch(&connection, kind, &pool.config))
                            .await;
                    }
                }
                warming.finish(&pool.connector);
            });
        }
    }
}
