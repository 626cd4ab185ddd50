//! Shows that a lease stands only because its person is the last administrator.

use only1mcp_domain::limits::LEASE_OUTAGE_MS;
use only1mcp_domain::model::{Lease, Permission};
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::state::State;
use only1mcp_proto::model as m;

pub(super) fn to_wire(state: &State, lease: &Lease) -> m::PlainRecord {
    let mut shown = m::Lease { secrets: None, ..m::Lease::from(lease) };
    let held = || Holdings::of(state, &lease.tenant, &lease.principal, state.log_time);
    if has_outlived_its_check(lease) && held().has(&Permission::GlobalAdmin) {
        "spared".clone_into(&mut shown.state);
    }
    m::PlainRecord { kind: Some(m::plain_record::Kind::Lease(shown)) }
}

/// Whether its latest check should have ended it: that came after its end, or got an answer that did not extend it.
fn has_outlived_its_check(lease: &Lease) -> bool {
    let was_answered = lease.can_ask() && !lease.is_failing;
    let was_refused = was_answered && lease.ends_at_ms < lease.checked_at_ms.saturating_add(LEASE_OUTAGE_MS);
    !lease.has_lapsed() && lease.claim == 0 && (was_refused || lease.ends_at_ms <= lease.checked_at_ms)
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
    use only1mcp_domain::model::{Confidential, LeaseStatus, Provider};
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    #[test]
    fn only_a_refusal_or_a_passed_end_counts() {
        let provider = Provider::new(TenantId::system(), RecordId::new("sso").unwrap());
        let new = Lease::new(&provider, &PrincipalId::new("ann").unwrap(), TimestampMs(0));
        let secrets = Confidential::new("token".to_owned());
        let confirmed = Lease { secrets, ends_at_ms: LEASE_OUTAGE_MS, ..new.clone() };
        let refused = Lease { checked_at_ms: 1, ..confirmed.clone() };
        for (lease, expected) in [
            (Lease { checked_at_ms: new.ends_at_ms, ..new.clone() }, true),
            (Lease { is_failing: true, ..refused.clone() }, false),
            (Lease { status: LeaseStatus::Suspended, ..refused.clone() }, false),
            (refused, true),
            (confirmed, false),
            (new, false),
        ] {
            assert_eq!(has_outlived_its_check(&lease), expected, "{lease:?}");
        }
    }
}
