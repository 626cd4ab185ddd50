//! Converts the state of log time, and the command that adjusts it.

use only1mcp_domain::model::{ClockAdjustment, ClockRewind, ClockState, Rewinds};
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::messages::{codecs, messages};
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

codecs! {
    rewinds[] Rewinds => Vec<log::Rewind>,
        |value| value.0.iter().map(Into::into).collect(),
        |_, wire| wire.into_iter().map(ClockRewind::try_from).collect::<Result<_, _>>().map(Rewinds);
}

messages! {
    ClockRewind <=> log::Rewind { index as audit_index: number, from as from_ms: number, to as to_ms: number }
    ClockState <=> log::ClockState {
        unconfirmed_ms, reversible_ms, jumped_to as jumped_to_ms: number,
        confirmed_until as confirmed_until_ms: number, rewinds: rewinds,
    }
}
