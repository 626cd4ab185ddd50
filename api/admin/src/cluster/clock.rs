//! Confirms or repairs log time. Both need the true time from the caller, because the hosts' clocks are what is in doubt.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::ClockAdjustment;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;

/// Enough for a person to read a clock and type a command.
const DIFFERENCE_MS_MAX: u64 = 5 * 60_000;

pub(crate) async fn confirm(
    core: &Core,
    call: &AdminCall,
    message: pb::ConfirmClockRequest,
) -> Result<pb::ConfirmClockResponse, AdminError> {
    let write = core.write(call, &message, TenantId::system(), |_, _| {
        let until = checked_time(core, message.time_ms)?;
        Ok(Command::AdjustClock(ClockAdjustment::Confirm { until }))
    });
    Ok(pb::ConfirmClockResponse { result: write.await? })
}

pub(crate) async fn repair(
    core: &Core,
    call: &AdminCall,
    message: pb::RepairClockRequest,
) -> Result<pb::RepairClockResponse, AdminError> {
    let write = core.write(call, &message, TenantId::system(), |_, _| {
        checked_time(core, message.time_ms)?;
        Ok(Command::AdjustClock(ClockAdjustment::Repair))
    });
    Ok(pb::RepairClockResponse { result: write.await? })
}

/// Returns this host's time.
/// Errors: it is not the caller's.
fn checked_time(core: &Core, time_ms: u64) -> Result<TimestampMs, AdminError> {
    let host_ms = core.ports.host.now_ms();
    if host_ms.abs_diff(time_ms) > DIFFERENCE_MS_MAX {
        let minutes = host_ms.abs_diff(time_ms) / 60_000;
        let problem = format!("is {minutes} minutes from the node's clock: correct the wrong one first");
        return Err(AdminError::invalid("time_ms", problem));
    }
    Ok(TimestampMs(host_ms))
}
