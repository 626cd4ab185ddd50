//! `ctl cluster clock`.

use clap::{Args, Subcommand};
use only1mcp_client::clock::ClockProblem;
use only1mcp_proto::admin as pb;
use only1mcp_tls::host::HostClock;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::{self, time_text};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Shows the node's clock, log time, and the horizon that retention and other irreversible actions follow.
    Show,
    /// Confirms that the hosts' clocks are right. Data that is past its retention by that time is then deleted
    /// permanently.
    Confirm(AdjustArgs),
    /// Sets log time back to the hosts' clocks, after wrong clocks have moved it ahead. Revoked or expired keys remain
    /// invalid, and deleted data is not restored.
    Repair(AdjustArgs),
}

#[derive(Args, Debug)]
pub(crate) struct AdjustArgs {
    /// The true time, such as 2027-03-01T09:30:00Z. The node's clock must be within five minutes of it. Default: this
    /// machine's clock, which proves nothing on a host of the cluster.
    #[arg(long, value_parser = parse::time_ms)]
    time: Option<u64>,
    #[command(flatten)]
    write: WriteArgs,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let or_now = |time: Option<u64>| time.unwrap_or_else(|| HostClock.now_ms());
    let (done, time_ms, result) = match command {
        Command::Show => {
            let status = session.call_once(pb::StatusRequest {}).await?;
            return session.printer.record(&to_json(&status));
        }
        Command::Confirm(AdjustArgs { time, write }) => {
            let request = pb::ConfirmClockRequest { options: write.options(), time_ms: or_now(time) };
            ("the time is confirmed as", request.time_ms, session.send(request).await?.result)
        }
        Command::Repair(AdjustArgs { time, write }) => {
            let request = pb::RepairClockRequest { options: write.options(), time_ms: or_now(time) };
            ("log time is set back to", request.time_ms, session.send(request).await?.result)
        }
    };
    let time = time_text(time_ms);
    session.report_write(&format!("{done} {time}"), result, json!({"time": time}))
}

pub(super) fn to_json(status: &pb::StatusResponse) -> Value {
    let clock = status.clock.unwrap_or_default();
    json!({
        "node_time": status.clock.map(|clock| time_text(clock.host_time_ms)),
        "log_time": time_text(status.log_time_ms),
        "horizon": time_text(status.log_time_ms.saturating_sub(clock.unconfirmed_ms)),
        "unconfirmed_ms": clock.unconfirmed_ms,
        "last_rewind_event": (clock.last_rewind_index > 0).then_some(clock.last_rewind_index),
        "warning": warning(status),
    })
}

pub(super) fn warning(status: &pb::StatusResponse) -> Option<String> {
    ClockProblem::of(status).map(|problem| format!("{}: {}", problem.detail(), problem.advice()))
}
