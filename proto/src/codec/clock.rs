//! Converts the state of log time, and the command that adjusts it.

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::{ClockAdjustment, ClockRewind, ClockState, Rewinds};
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::parts::required;
use crate::log;
use crate::log::adjust_clock::Step;

pub(super) fn write_adjustment(adjustment: ClockAdjustment) -> log::AdjustClock {
    let step = match adjustment {
        ClockAdjustment::Confirm { until } => Step::ConfirmUntilMs(until.0),
        ClockAdjustment::Return => Step::ReturnWithClocks(log::Nothing {}),
        ClockAdjustment::Repair => Step::Repair(log::Nothing {}),
    };
    log::AdjustClock { step: Some(step) }
}

pub(super) fn read_adjustment(wire: log::AdjustClock) -> Result<ClockAdjustment, DecodeError> {
    Ok(match required("AdjustClock.step", wire.step)? {
        Step::ConfirmUntilMs(ms) => ClockAdjustment::Confirm { until: TimestampMs(ms) },
        Step::ReturnWithClocks(_) => ClockAdjustment::Return,
        Step::Repair(_) => ClockAdjustment::Repair,
    })
}

/// The default is left out, so that the row keeps its bytes at older feature levels.
pub(super) fn write_state(clock: &ClockState) -> Option<log::ClockState> {
    let rewind =
        |one: &ClockRewind| log::Rewind { audit_index: one.index.0, from_ms: one.from.0, to_ms: one.to.0 };
    (*clock != ClockState::default()).then(|| log::ClockState {
        unconfirmed_ms: clock.unconfirmed_ms,
        reversible_ms: clock.reversible_ms,
        jumped_to_ms: clock.jumped_to.0,
        confirmed_until_ms: clock.confirmed_until.0,
        rewinds: clock.rewinds.0.iter().map(rewind).collect(),
    })
}

pub(super) fn read_state(wire: log::ClockState) -> ClockState {
    let rewind = |one: log::Rewind| ClockRewind {
        index: AuditIndex(one.audit_index),
        from: TimestampMs(one.from_ms),
        to: TimestampMs(one.to_ms),
    };
    ClockState {
        unconfirmed_ms: wire.unconfirmed_ms,
        reversible_ms: wire.reversible_ms,
        jumped_to: TimestampMs(wire.jumped_to_ms),
        confirmed_until: TimestampMs(wire.confirmed_until_ms),
        rewinds: Rewinds(wire.rewinds.into_iter().map(rewind).collect()),
    }
}
