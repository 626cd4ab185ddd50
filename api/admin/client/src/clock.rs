//! Judges a cluster's log time by its status, for `doctor`, `ctl` and the console.

use only1mcp_domain::limits::{CLOCK_JUMP_MS, HORIZON_WARNING_MS};
use only1mcp_proto::admin as pb;

/// A state of log time that needs an operator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClockProblem {
    /// The horizon is this far behind log time.
    Unconfirmed { ms: u64 },
    /// The answering node's clock is this far ahead of log time.
    HostAhead { ms: u64 },
    /// Log time is this far ahead of the answering node's clock.
    LogAhead { ms: u64 },
}

impl ClockProblem {
    pub fn of(status: &pb::StatusResponse) -> Option<Self> {
        let clock = status.clock.as_ref()?;
        let ms = clock.host_time_ms.abs_diff(status.log_time_ms);
        // Without a leader log time stands still, whatever the clocks do.
        if ms > CLOCK_JUMP_MS && status.leader.is_some() {
            let is_host_ahead = clock.host_time_ms > status.log_time_ms;
            return Some(if is_host_ahead { Self::HostAhead { ms } } else { Self::LogAhead { ms } });
        }
        (clock.unconfirmed_ms > HORIZON_WARNING_MS).then_some(Self::Unconfirmed { ms: clock.unconfirmed_ms })
    }

    /// The name of its alert and runbook.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unconfirmed { .. } => "ClockJumpUnconfirmed",
            Self::HostAhead { .. } | Self::LogAhead { .. } => "ClockStrays",
        }
    }

    pub fn detail(self) -> String {
        match self {
            Self::Unconfirmed { ms } => {
                format!(
                    "retention and other deletions are {} behind, after a downtime or a clock jump",
                    span(ms)
                )
            }
            Self::HostAhead { ms } => format!("this node's clock is {} ahead of log time", span(ms)),
            Self::LogAhead { ms } => format!("log time is {} ahead of this node's clock", span(ms)),
        }
    }

    pub fn advice(self) -> &'static str {
        match self {
            Self::Unconfirmed { .. } | Self::HostAhead { .. } => {
                "correct the hosts' clocks, or if they are right, run `ctl cluster clock confirm`"
            }
            Self::LogAhead { .. } => {
                "correct the hosts' clocks, or if they are right, run `ctl cluster clock repair`"
            }
        }
    }
}

fn span(ms: u64) -> String {
    match ms / 1_000 {
        seconds @ ..120 => format!("{seconds} seconds"),
        seconds @ 120..7_200 => format!("{} minutes", seconds / 60),
        seconds @ 7_200..172_800 => format!("{} hours", seconds / 3_600),
        seconds => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_problems_begin_above_their_bounds() {
        let of = |host_time_ms, log_time_ms, unconfirmed_ms| {
            let clock = Some(pb::ClockStatus { host_time_ms, unconfirmed_ms, last_rewind_index: 0 });
            ClockProblem::of(&pb::StatusResponse {
                clock,
                log_time_ms,
                leader: Some(1),
                ..Default::default()
            })
        };
        assert_eq!(of(CLOCK_JUMP_MS, 0, HORIZON_WARNING_MS), None);
        let ms = CLOCK_JUMP_MS + 1;
        assert_eq!(of(ms, 0, 0), Some(ClockProblem::HostAhead { ms }));
        assert_eq!(of(0, ms, 0), Some(ClockProblem::LogAhead { ms }));
        assert!(of(0, 0, HORIZON_WARNING_MS + 1).unwrap().detail().contains("24 hours behind"));
    }
}
