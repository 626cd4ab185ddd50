//! What the unit tests share.

use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{SessionMode, Transport, Upstream};
use only1mcp_domain::time::TimestampMs;

pub(crate) fn upstream(transport: Transport) -> Upstream {
    Upstream {
        tenant: TenantId::new("acme").unwrap(),
        id: UpstreamId::new("up").unwrap(),
        description: String::new(),
        transport,
        session_mode: SessionMode::PerSession,
        headers: Vec::new(),
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 1,
        call_timeout_ms: 1_000,
        handling: Default::default(),
        created_at: TimestampMs(0),
        updated_at: TimestampMs(0),
        environment: Default::default(),
    }
}
