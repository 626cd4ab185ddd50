//! When the company calls: in office hours (UTC), little at weekends, slowly more, and with a spike just before now.
//!
//! Each step costs several disk syncs, so only the last week has one for each hour. An earlier working day has one in
//! the morning and one in the afternoon, at hours that add up to the same profile over the weeks.

use anyhow::Result;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};
use rand::RngExt as _;
use rand::rngs::StdRng;

use crate::DAYS;
use crate::approvals::SampleApproval;
use crate::calls::{SampleCall, pick};
use crate::people::Member;

/// Hours, with their percentage of a working day's calls.
const MORNING: [(u64, u32); 5] = [(8, 5), (9, 11), (10, 14), (11, 13), (12, 7)];
const AFTERNOON: [(u64, u32); 5] = [(13, 10), (14, 14), (15, 12), (16, 9), (17, 5)];
/// The calls of each day from Monday, in percent of a full working day.
const WEEK: [u64; 7] = [96, 104, 106, 100, 84, 11, 8];
const FIRST_DAY_CALLS: u64 = 260;
const LAST_DAY_CALLS: u64 = 380;
const HOURLY_DAYS: u64 = 7;
const CORRECTION_DAYS_AGO: u64 = 10;

const SPIKE_STEPS: u64 = 3;
const SPIKE_CALLS_PER_STEP: u64 = 90;
const SPIKE_MS: u64 = HOUR_MS;

/// Calls that are made at the same time.
#[derive(PartialEq, Debug)]
pub struct Step {
    pub at: TimestampMs,
    pub calls: Vec<SampleCall>,
    /// Whether a cost record of the days before is corrected now.
    pub has_correction: bool,
    /// Requests and decisions, in their order.
    pub approvals: Vec<SampleApproval>,
}

pub fn steps(
    members: &[Member],
    start: TimestampMs,
    now: TimestampMs,
    random: &mut StdRng,
) -> Result<Vec<Step>> {
    let mut steps = Vec::new();
    for day in 0..=DAYS {
        let midnight = start.plus_ms(day * DAY_MS);
        for (hour, count) in hours(day, midnight, random)? {
            let at = midnight.plus_ms(hour * HOUR_MS + random.random_range(0..HOUR_MS));
            let calls = (0..count).map(|_| SampleCall::ordinary(members, random)).collect::<Result<_>>()?;
            steps.push(Step { at, calls, has_correction: false, approvals: Vec::new() });
        }
    }
    steps.retain(|step| step.at <= now);
    // Spike alerts look only at today.
    let spike_ms = SPIKE_MS.min(now.0 % DAY_MS);
    for number in 0..SPIKE_STEPS {
        let at = TimestampMs(now.0 - spike_ms * number / SPIKE_STEPS);
        let calls = (0..SPIKE_CALLS_PER_STEP).map(|_| SampleCall::of_spike(members, random));
        steps.push(Step {
            at,
            calls: calls.collect::<Result<_>>()?,
            has_correction: false,
            approvals: Vec::new(),
        });
    }
    steps.sort_by_key(|step| step.at);
    if let Some(step) = steps.iter_mut().find(|step| now.since_ms(step.at) <= CORRECTION_DAYS_AGO * DAY_MS) {
        step.has_correction = true;
    }
    Ok(steps)
}

/// Returns the hours of a day's steps, each with its number of calls.
fn hours(day: u64, midnight: TimestampMs, random: &mut StdRng) -> Result<Vec<(u64, u64)>> {
    // The Unix epoch was a Thursday.
    let weekday = usize::try_from((midnight.0 / DAY_MS + 3) % 7)?;
    let full = FIRST_DAY_CALLS + (LAST_DAY_CALLS - FIRST_DAY_CALLS) * day / DAYS;
    let percent = WEEK.get(weekday).copied().unwrap_or_default();
    let calls = full * percent * random.random_range(90..=110_u64) / 10_000;
    let office = [MORNING, AFTERNOON].concat();
    let mut draw = |hours: &[(u64, u32)]| pick(hours, random, |(_, share)| *share).map(|(hour, _)| *hour);
    Ok(if weekday >= 5 {
        vec![(draw(&office)?, calls)]
    } else if day + HOURLY_DAYS < DAYS {
        vec![(draw(&MORNING)?, calls / 2), (draw(&AFTERNOON)?, calls / 2)]
    } else {
        office.iter().map(|(hour, share)| (*hour, calls * u64::from(*share) / 100)).collect()
    })
}
