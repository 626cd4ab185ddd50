//! Corrects the times in the state when log time is set back. What has happened is dated no later than the new time, so
//! what has ended stays ended. What began under the wrong time keeps its remaining duration.
//!
//! Dates that people have chosen stay. So do accounts of periods that now lie ahead, because running calls hold on them.

use only1mcp_domain::limits;
use only1mcp_domain::model::{
    AccessReview, Alert, AlertInstance, ApiKey, Approval, Baseline, CheckResult, ClockRewind, ClosedMonth,
    Credential, Exposure, Grant, Lease, Retention, ReviewCampaign, ScheduleState, SingletonJob, Tenant,
    TenantRetention, UpstreamLogin, Webhook,
};
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::row::RowKey;
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use crate::change::Change;
use crate::kinds::access_review::next_after;
use crate::records::Kind;
use crate::{clock_redating, past};

/// Corrects the time of something that has happened.
pub(super) fn cap(rewind: ClockRewind, at_ms: &mut u64) {
    *at_ms = rewind.to.0.min(*at_ms);
}

/// Corrects a deadline that was computed from the wrong time.
pub(super) fn shift(rewind: ClockRewind, at_ms: &mut u64) {
    *at_ms = rewind.to.0.min(*at_ms).saturating_add(at_ms.saturating_sub(rewind.from.0));
}

pub(super) fn redate(change: &mut Change<'_>, rewind: ClockRewind) {
    clock_redating::redate(change, rewind);
    credentials(change, rewind);
    access(change, rewind);
    people(change, rewind);
    costs(change, rewind.to);
    jobs(change, rewind);
    past::redate(change, rewind.to);
    for (node, at) in change.state.clocks.clone() {
        if at.since_ms(rewind.to) > limits::CLOCK_AGREEMENT_MS {
            change.remove_clock(node);
        }
    }
}

/// Stores the records of a kind that `correct` changes.
pub(super) fn update<T: Kind>(change: &mut Change<'_>, correct: impl Fn(&mut T)) {
    let corrected = |old: &T| {
        let mut new = old.clone();
        correct(&mut new);
        (new != *old).then_some(new)
    };
    let changed: Vec<T> = T::records(change.state).values().filter_map(|old| corrected(&old.value)).collect();
    changed.into_iter().for_each(|new| change.put(new));
}

// INVARIANT: P4
fn credentials(change: &mut Change<'_>, rewind: ClockRewind) {
    update(change, |key: &mut ApiKey| {
        if key.created_at > rewind.to {
            key.created_at = rewind.to;
            let renewable_until = key.terms.as_mut().and_then(|terms| terms.renewable_until.as_mut());
            key.expires_at.iter_mut().chain(renewable_until).for_each(|at| shift(rewind, &mut at.0));
        }
        key.revoked_at.iter_mut().for_each(|at| shift(rewind, &mut at.0));
        key.last_used_at.iter_mut().for_each(|at| cap(rewind, &mut at.0));
        key.login.iter_mut().for_each(|login| cap(rewind, &mut login.renewed_at.0));
    });
    update(change, |credential: &mut Credential| {
        cap(rewind, &mut credential.invited_at_ms);
        credential.locked_until.values_mut().for_each(|at_ms| shift(rewind, at_ms));
    });
    update(change, |login: &mut UpstreamLogin| cap(rewind, &mut login.claimed_at_ms));
    update(change, |lease: &mut Lease| {
        if lease.checked_at_ms > rewind.to.0 {
            shift(rewind, &mut lease.ends_at_ms);
        }
        cap(rewind, &mut lease.logged_in_at_ms);
        cap(rewind, &mut lease.checked_at_ms);
    });
    update(change, |webhook: &mut Webhook| {
        webhook.old_keys.iter_mut().for_each(|old| shift(rewind, &mut old.until.0));
    });
    for id in change.state.join_tokens.clone().keys() {
        change.remove_join_token(id);
    }
}

fn access(change: &mut Change<'_>, rewind: ClockRewind) {
    update(change, |grant: &mut Grant| {
        if grant.created_at > rewind.to {
            grant.created_at = rewind.to;
            grant.starts_at.iter_mut().chain(&mut grant.expires_at).for_each(|at| shift(rewind, &mut at.0));
        }
    });
    update(change, |approval: &mut Approval| {
        if approval.asked_at > rewind.to {
            approval.asked_at = rewind.to;
            shift(rewind, &mut approval.ends_at.0);
        }
    });
    update(change, |exposure: &mut Exposure| {
        for call in exposure.calls.iter_mut().filter(|call| call.called_at > rewind.to) {
            call.called_at = rewind.to;
            shift(rewind, &mut call.expires_at.0);
        }
    });
    update(change, |review: &mut AccessReview| {
        review.next_at_ms = review.next_at_ms.min(next_after(review, rewind.to));
    });
    update(change, |campaign: &mut ReviewCampaign| {
        let ReviewCampaign { opened_at_ms, deadline_ms, ends_at_ms, remind_at_ms, closed_at_ms, .. } =
            campaign;
        if *opened_at_ms > rewind.to.0 {
            for at_ms in [opened_at_ms, deadline_ms, ends_at_ms, remind_at_ms] {
                shift(rewind, at_ms);
            }
        }
        cap(rewind, closed_at_ms);
    });
}

fn people(change: &mut Change<'_>, rewind: ClockRewind) {
    update(change, |tenant: &mut Tenant| {
        cap(rewind, &mut tenant.created_at.0);
        cap(rewind, &mut tenant.updated_at.0);
    });
    for (person, old) in change.state.subjects.clone() {
        let mut new = old.clone();
        let erased_at = new.erased.as_mut().map(|erased| &mut erased.at);
        for at in new.vacated_at.iter_mut().chain(&mut new.sessions_ended_at).chain(erased_at) {
            cap(rewind, &mut at.0);
        }
        if new != old {
            change.put_subject(person, new);
        }
    }
}

fn costs(change: &mut Change<'_>, to: TimestampMs) {
    let old = change.state.clone();
    for (node, _) in old.ledger.settled_through.iter().filter(|(_, at)| **at > to) {
        change.put_settled(*node, to);
    }
    for (key, _) in old.month_usage.0.iter().filter(|(key, _)| key.1 > to) {
        change.state.month_usage.0.remove(key);
        change.erase(RowKey::month_usage(&key.0, key.1, &key.2));
    }
    // A month that has not ended gets more costs, which could never be billed if it stayed closed.
    for (key, _) in old.plain.closed_months.iter().filter(|(_, month)| month.value.ends_at_ms > to.0) {
        change.remove::<ClosedMonth>(key);
    }
    // A watermark in the future would expire every new record.
    let costs_expired_before = TimestampMs(to.0 - to.0 % DAY_MS);
    if old.retention.costs_expired_before > to {
        change.put_retention(Retention { costs_expired_before, ..old.retention });
    }
    for (tenant, _) in old.costs_kept_back().filter(|(_, watermark)| *watermark > to) {
        change.put_tenant_retention(tenant, TenantRetention { costs_expired_before, purge: None });
    }
}

fn jobs(change: &mut Change<'_>, rewind: ClockRewind) {
    for (id, job) in change.state.singleton_jobs.clone() {
        // A new fence restarts the owner's worker, which has times in its memory too.
        let assigned_at = if job.node.is_some() { change.log_index } else { job.assigned_at };
        change.put_job(id, SingletonJob { assigned_at, reported_at: job.reported_at.min(rewind.to), ..job });
    }
    let schedules = change.state.plain.schedules.clone();
    update(change, |progress: &mut ScheduleState| {
        let start_ms = schedules.get(&progress.key()).map_or(0, |schedule| schedule.value.start_at_ms);
        cap(rewind, &mut progress.requested_at_ms);
        for delivery in &mut progress.deliveries {
            delivery.since_ms = delivery.since_ms.min(start_ms.max(rewind.to.0));
            cap(rewind, &mut delivery.until_ms);
        }
    });
    update(change, |alert: &mut Alert| cap(rewind, &mut alert.created_at_ms));
    update(change, |instance: &mut AlertInstance| {
        cap(rewind, &mut instance.opened_at_ms);
        cap(rewind, &mut instance.last_at_ms);
        cap(rewind, &mut instance.told_at_ms);
    });
    update(change, |baseline: &mut Baseline| {
        cap(rewind, &mut baseline.first_at_ms);
        cap(rewind, &mut baseline.last_at_ms);
    });
    update(change, |result: &mut CheckResult| {
        cap(rewind, &mut result.observed_at_ms);
        cap(rewind, &mut result.since_ms);
        cap(rewind, &mut result.summarized_at_ms);
    });
}
