//! The commands of schedules, and the nested messages of their states and of dashboards.

use only1mcp_domain::model::{Delivery, RunRequest, RunResult, Widget};

use super::messages::messages;
use crate::log;
use crate::model::{dashboard, schedule_state};

messages! {
    RunRequest <=> log::RunRequest { tenant: text, schedule: text, from_ms, to_ms }
    RunResult <=> log::RunResult {
        tenant: text, schedule: text, fence, sink, request, from_ms, to_ms, error, will_retry,
    }
    Delivery <=> schedule_state::Delivery {
        sink, since_ms, until_ms, attempts, last_run_at_ms, last_from_ms, last_to_ms, last_error, last_success_at_ms,
        request, request_error,
    }
    Widget <=> dashboard::Widget { id, r#type, title, query }
}
