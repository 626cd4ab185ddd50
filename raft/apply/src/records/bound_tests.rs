//! The bound on the number of records of each kind, on both sides.

use std::sync::Arc;

use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::{Digest, NodeId, TenantId};
use only1mcp_domain::limits::release_24;
use only1mcp_domain::model::*;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::price::{ExchangeRate, Metering, PriceEntry};
use only1mcp_domain::records::{Record as _, RecordUsage};
use only1mcp_domain::state::{Cluster, State, Versioned};

use crate::records::{Kind, check_capacity};

fn at_level(feature_level: u32) -> State {
    let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
    let cluster = Cluster {
        id: Digest([1; 32]),
        settings: Versioned { revision: 1, value: settings },
        key_hash_key: Secret32([1; 32]),
        session_key: Secret32([2; 32]),
        next_node: NodeId(1),
        former_nodes: Default::default(),
        archive_keys: Default::default(),
        default_tier: None,
        epoch: 1,
    };
    State { cluster: Some(cluster), ..State::default() }
}

/// The count is set directly, because the records themselves would take gigabytes.
#[track_caller]
fn assert_bound<T: Kind>(earlier: usize, raised: usize) {
    let tenant = TenantId::system();
    for (level, max) in [(release_24::INTEROP, earlier), (release_24::GROWTH, raised)] {
        let mut state = at_level(level);
        state.lookup.records_in.insert((T::NAME, tenant.clone()), max as u64 - 1);
        assert_eq!(check_capacity::<T>(&state, &tenant), Ok(()));
        state.lookup.records_in.insert((T::NAME, tenant.clone()), max as u64);
        let full = Rejection::LimitReached { what: T::BOUND.1.to_owned(), max: max as u64 };
        assert_eq!(check_capacity::<T>(&state, &tenant), Err(full));
        let usage = RecordUsage { tenant: tenant.clone(), kind: T::NAME, count: max, max };
        assert_eq!(state.record_usage(), [usage]);
    }
}

#[test]
fn raised_bounds_hold_on_both_sides_at_both_levels() {
    assert_bound::<Principal>(100_000, 500_000);
    assert_bound::<Link>(200_000, 4_000_000);
    assert_bound::<ScimGroup>(10_000, 100_000);
    assert_bound::<Role>(20_000, 100_000);
    assert_bound::<ToolRestriction>(1_000, 20_000);
    assert_bound::<DenyRule>(1_000, 20_000);
    assert_bound::<Mask>(1_000, 20_000);
    assert_bound::<AccessOffer>(1_000, 20_000);
    assert_bound::<Approval>(1_000, 200_000);
    assert_bound::<Project>(1_000, 50_000);
    assert_bound::<Upstream>(500, 20_000);
    assert_bound::<VirtualServer>(1_000, 20_000);
    assert_bound::<Budget>(1_000, 100_000);
    assert_bound::<BudgetOverride>(1_000, 100_000);
    assert_bound::<Arc<PriceEntry>>(10_000, 200_000);
    assert_bound::<Arc<Metering>>(1_000, 20_000);
    assert_bound::<ExchangeRate>(1_000, 20_000);
    assert_bound::<AlertInstance>(72_064, 4_032_064);
    assert_bound::<Note>(1_000, 1_000);
    assert_bound::<Group>(200_000, 200_000);
    assert_bound::<Attribution>(1_000_000, 1_000_000);
}

#[test]
fn bounds_of_reports_hold_on_both_sides() {
    assert_bound::<Schedule>(1_000, 1_000);
    assert_bound::<Dashboard>(1_000, 1_000);
}

#[test]
fn bound_of_inspection_exemptions_holds_on_both_sides() {
    assert_bound::<only1mcp_domain::model::InspectionExemption>(2_000, 2_000);
}

#[test]
fn the_bound_of_inspection_rules_holds_on_both_sides() {
    assert_bound::<InspectionRule>(1_000, 1_000);
}

#[test]
fn bound_of_model_aliases_holds_on_both_sides() {
    assert_bound::<only1mcp_domain::model::ModelAlias>(1_000, 1_000);
}

#[test]
fn bound_of_incidents_holds_on_both_sides() {
    assert_bound::<only1mcp_domain::model::Incident>(1_000, 1_000);
}

#[test]
fn bound_of_processing_activities_holds_on_both_sides() {
    assert_bound::<only1mcp_domain::model::ProcessingActivity>(1_000, 1_000);
}

#[test]
fn bound_of_recording_rules_holds_on_both_sides() {
    assert_bound::<only1mcp_domain::model::RecordingRule>(1_000, 1_000);
}

#[test]
fn bounds_of_intrusion_detection_hold_on_both_sides() {
    assert_bound::<only1mcp_domain::model::Decoy>(100_000, 100_000);
    assert_bound::<only1mcp_domain::model::Baseline>(4_000_000, 4_000_000);
}

#[test]
fn bounds_of_access_reviews_hold_on_both_sides() {
    assert_bound::<AccessReview>(100, 100);
    assert_bound::<ReviewCampaign>(20_000, 20_000);
}

#[test]
fn settings_and_unbounded_kinds_are_not_reported() {
    let mut state = at_level(release_24::GROWTH);
    for kind in [LoginPolicy::NAME, Sender::NAME, Grant::NAME] {
        state.lookup.records_in.insert((kind, TenantId::system()), 1);
    }
    assert!(state.record_usage().is_empty());
}
