//! P3: the chain contains each admitted call once, and its end once and later. It contains nothing else about calls.
//!
//! Source: DESIGN, "The promises", P3, and "Request path": a crash between admission and completion leaves an
//! admission without an outcome, which the node's next run records as unknown. If a node's journal was replaced by an
//! older copy, its calls may lack a completion, or be missing.

use std::collections::BTreeMap;

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::CallId;

use super::Final;
use crate::oracle::Oracle;

#[derive(Default)]
struct EventPositions {
    admitted: Vec<usize>,
    ended: Vec<usize>,
}

fn is_lost_before_an_answer(end: &Final, oracle: &Oracle, call: &CallId, admitted: usize) -> bool {
    let node = end.events.get(admitted).map(|event| event.node);
    !oracle.calls.contains_key(call) && oracle.lost_journals.iter().any(|upto| Some(upto.node) == node)
}

pub fn check(end: &Final, oracle: &Oracle) -> Result<(), String> {
    let mut positions: BTreeMap<CallId, EventPositions> = BTreeMap::new();
    for (at, event) in end.events.iter().enumerate() {
        let Some(call) = event.call else { continue };
        let position = positions.entry(call).or_default();
        match event.kind {
            EventKind::AccessGranted => position.admitted.push(at),
            EventKind::DataAccess => position.ended.push(at),
            // Events about budget levels that follow from the call's charge come after its end.
            EventKind::PolicyViolation | EventKind::AnomalyDetected
                if event.action.starts_with("budget.") && !position.ended.is_empty() => {}
            _ => return Err(format!("event {} of call {call} is a {}", at + 1, event.kind.name())),
        }
    }
    for (call, position) in &positions {
        let admitted_by = oracle.calls.get(call).map_or("nobody".to_owned(), |call| call.life.to_string());
        let problem = match (position.admitted.as_slice(), position.ended.as_slice()) {
            ([admitted], [ended]) if admitted < ended => continue,
            ([_], [_]) => "ends before it begins",
            ([_], []) if oracle.may_be_missing(call) => continue,
            // The node crashed right after the admission, so no client heard of it, and then that node's journal was
            // lost.
            ([admitted], []) if is_lost_before_an_answer(end, oracle, call, *admitted) => continue,
            ([_], []) => "has no end",
            ([_], _) => "ends twice",
            ([], _) => "ends and was never admitted",
            (_, _) => "was admitted twice",
        };
        return Err(format!(
            "call {call}, admitted by {admitted_by}, {problem}: events {:?} and {:?}",
            position.admitted, position.ended
        ));
    }
    match oracle.calls.iter().find(|(call, _)| !positions.contains_key(call) && !oracle.may_be_missing(call))
    {
        Some((id, call)) => Err(format!("call {id}, admitted by {}, is missing", call.life)),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::audit::AuditEvent;

    use super::*;
    use crate::invariants::testing::{admitted, ended, event};

    /// Returns an event about a budget that a call's charge caused.
    fn budget_event(kind: EventKind, action: &str) -> AuditEvent {
        AuditEvent { kind, call: admitted(&[]).call, ..event(action, "b", &[]) }
    }

    fn history(events: Vec<AuditEvent>) -> Result<(), String> {
        let end = Final { chains: BTreeMap::new(), events, states: BTreeMap::new() };
        check(&end, &Oracle::default())
    }

    #[test]
    fn call_without_exactly_one_end_is_detected() {
        assert!(history(vec![admitted(&[]), ended(&[])]).is_ok());
        for bad in [
            vec![admitted(&[])],
            vec![ended(&[])],
            vec![ended(&[]), admitted(&[])],
            vec![admitted(&[]), admitted(&[]), ended(&[])],
            vec![admitted(&[]), ended(&[]), ended(&[])],
        ] {
            assert!(history(bad.clone()).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn budget_event_before_the_end_of_its_call_is_detected() {
        let level = || budget_event(EventKind::PolicyViolation, "budget.exceeded");
        let overrun = || budget_event(EventKind::AnomalyDetected, "budget.overrun");
        assert!(history(vec![admitted(&[]), ended(&[]), overrun(), level()]).is_ok());
        assert!(history(vec![admitted(&[]), level(), ended(&[])]).is_err());
        assert!(history(vec![level(), admitted(&[]), ended(&[])]).is_err());
        // No other events may refer to a call.
        let other = budget_event(EventKind::PolicyViolation, "role.put");
        assert!(history(vec![admitted(&[]), ended(&[]), other]).is_err());
        assert!(
            history(vec![admitted(&[]), ended(&[]), budget_event(EventKind::LoginFailure, "budget.x")])
                .is_err()
        );
    }
}
