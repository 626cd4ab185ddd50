//! P1: a call holds on every account it touches, nested and crossing ones, or on none. The hour of the tenant and that
//! of the principal are the same hour, so the principals' charges add up to the tenant's.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "Allowances": "a call holds on all that it touches or on none".

use only1mcp_domain::audit::{AuditEvent, EventKind};

use crate::fixtures;

pub fn check(events: &[AuditEvent]) -> Result<(), String> {
    let admissions = events.iter().filter(|event| {
        event.kind == EventKind::AccessGranted
            && event.call.is_some()
            && event.tenant.as_str() == fixtures::TIGHT
    });
    for event in admissions {
        let principal = event.actor.id.clone();
        let held: Vec<(&str, &str)> = event
            .details
            .iter()
            .filter_map(|(name, value)| Some((name.strip_prefix("held ")?, value.as_str())))
            .collect();
        let held_on = |limit: &str| {
            let begin = format!("{} {limit} from ", fixtures::TIGHT);
            let mut matching =
                held.iter().filter_map(|(name, value)| Some((name.strip_prefix(&begin)?, *value)));
            let first = matching.next();
            if matching.next().is_some() { None } else { first }
        };
        let hour = held_on("budget/hour");
        let start = |held: Option<(&str, &str)>| held.map(|(start, _)| start.to_owned());
        let sparing = [fixtures::TOTAL, fixtures::COST_TOTAL]
            .iter()
            .all(|id| held_on(&format!("budget/{id}")).is_some());
        let all = hour.is_some()
            && hour == held_on(&format!("budget/user of {principal}"))
            // A different unit, so a different amount.
            && start(hour) == start(held_on("budget/cost"))
            && held_on(&format!("budget/tool of {}", fixtures::TOOL)).is_some()
            && (principal != fixtures::SPARING || sparing);
        if !all {
            return Err(format!("a call of {principal} holds only {held:?}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::testing::admitted;

    #[test]
    fn call_without_all_its_holds_is_detected() {
        let call = |held: &[&str]| {
            let mut event = admitted(held);
            event.tenant = only1mcp_domain::ids::TenantId::new(fixtures::TIGHT).unwrap();
            event
        };
        let (hour, user) = ("tight budget/hour from 3600000", "tight budget/user of c0 from 3600000");
        let (tool, cost) = ("tight budget/tool of demo__echo from 0", "tight budget/cost from 3600000");
        assert!(check(&[call(&[hour, user, tool, cost])]).is_ok());
        for some in [
            &[user, tool, cost][..],
            &[hour, tool, cost],
            &[hour, user, cost],
            &[hour, user, tool],
            &[hour, user, tool, cost, hour],
        ] {
            assert!(check(&[call(some)]).is_err(), "{some:?}");
        }
        let other = "tight budget/user of c0 from 7200000";
        assert!(check(&[call(&[hour, other, tool, cost])]).is_err(), "not the same hour");
        let other = "tight budget/cost from 7200000";
        assert!(check(&[call(&[hour, user, tool, other])]).is_err(), "not the same hour");
    }
}
