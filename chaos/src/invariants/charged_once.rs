//! P1, checked on the chain alone: every admitted call is charged once, on the accounts it held. It is charged what it
//! used if the answer reported that, and otherwise what it held. An account that counts calls is always charged one.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "How an allowance ends": "An unknown outcome settles at the hold". The expected
//! cost is computed by `prices.rs`, independently of the product.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::ids::CallId;

use super::model_calls::is_model;
use crate::oracle::Oracle;
use crate::prices;

type Amounts<'a> = BTreeMap<&'a str, i128>;

/// Checks the charges of tools. Whether every call has an end is checked in `calls.rs`.
pub fn check(events: &[AuditEvent], oracle: &Oracle) -> Result<(), String> {
    let mut held: BTreeMap<CallId, Amounts<'_>> = BTreeMap::new();
    let models: BTreeSet<CallId> =
        events.iter().filter(|event| is_model(event)).filter_map(|event| event.call).collect();
    for event in events {
        let Some(call) = event.call.filter(|call| !models.contains(call)) else { continue };
        match event.kind {
            EventKind::AccessGranted => drop(held.insert(call, amounts(event, "held "))),
            EventKind::DataAccess => {
                let charged = amounts(event, "charged ");
                let answered = oracle.calls.get(&call).filter(|_| event.reason == "success");
                let used = answered.and_then(|call| call.used);
                match held.remove(&call) {
                    Some(held) if due(&held, used) == charged => {}
                    Some(held) => {
                        return Err(format!(
                            "call {call} held {held:?}, used {used:?} and was charged {charged:?}"
                        ));
                    }
                    None => return Err(format!("call {call} was charged {charged:?} and held nothing")),
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn due<'a>(held: &Amounts<'a>, used: Option<u64>) -> Amounts<'a> {
    let due = |account: &str, held: i128| {
        used.map_or(held, |tokens| prices::due(prices::measure_of(account), tokens))
    };
    let due = held.iter().map(|(account, held)| (*account, due(account, *held)));
    // Charges of zero are not in the chain.
    due.filter(|(_, amount)| *amount > 0).collect()
}

fn amounts<'a>(event: &'a AuditEvent, what: &str) -> Amounts<'a> {
    let mut amounts = Amounts::new();
    for (name, value) in &event.details {
        if let Some((account, value)) = name.strip_prefix(what).zip(value.parse::<i128>().ok()) {
            let sum = amounts.entry(account).or_default();
            *sum = sum.saturating_add(value);
        }
    }
    amounts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::testing::{admitted, ended};
    use crate::oracle::Life;

    #[test]
    fn wrong_charge_is_detected() {
        let (one, other) = ("a b from 0", "a c from 0");
        let check = |events: &[AuditEvent]| check(events, &Oracle::default());
        assert!(check(&[admitted(&[one, other]), ended(&[one, other])]).is_ok());
        assert!(check(&[admitted(&[one, other]), ended(&[one])]).is_err());
        assert!(check(&[admitted(&[one]), ended(&[])]).is_err(), "released");
        assert!(check(&[admitted(&[one]), ended(&[one]), ended(&[one])]).is_err(), "twice");
        assert!(check(&[admitted(&[one])]).is_ok(), "still open");
    }
    #[test]
    fn reported_use_is_charged_and_otherwise_the_hold() {
        let (calls, tokens) = ("a quota/requests from 0", "a quota/tokens from 0");
        let check = |used: Option<u64>, reason: &str, charged: &[&str]| {
            let (admitted, mut ended) = (admitted(&[calls, tokens]), ended(charged));
            ended.reason = reason.to_owned();
            let mut oracle = Oracle::default();
            let (call, life) = (ended.call.unwrap(), Life { node: ended.node, number: 1 });
            oracle.admitted(life, call, 0).unwrap();
            oracle.used(call, used);
            check(&[admitted, ended], &oracle)
        };
        assert!(check(Some(1), "success", &[calls, tokens]).is_ok());
        assert!(check(Some(0), "success", &[calls]).is_ok());
        assert!(check(Some(0), "success", &[calls, tokens]).is_err(), "more than it used");
        assert!(check(Some(2), "success", &[calls, tokens]).is_err(), "less than it used");
        assert!(check(Some(0), "unknown", &[calls, tokens]).is_ok(), "at the hold");
        assert!(check(Some(0), "unknown", &[calls]).is_err(), "released");
        assert!(check(None, "success", &[calls, tokens]).is_ok());
    }
}
