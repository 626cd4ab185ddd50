//! Reports how many records each tenant has of each kind, beside the bound that `apply` enforces.

use crate::apply::kinds::visit_kind;
use crate::apply::records::{Kind, KindVisitor};
use crate::ids::TenantId;
use crate::model::Tenant;
use crate::state::State;

/// Kinds with at most this many records are settings, such as the login policy. Having all of them is normal.
const SETTINGS_MAX: usize = 2;

/// The number of a tenant's records of one kind, and their maximum at the current feature level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordUsage {
    pub tenant: TenantId,
    pub kind: &'static str,
    pub count: usize,
    pub max: usize,
}

impl State {
    /// Returns the usage of every bounded kind that a tenant has records of. Tenants themselves count under `system`.
    pub fn record_usage(&self) -> Vec<RecordUsage> {
        let present = self.lookup.records_in.keys();
        present
            .filter(|(kind, tenant)| *kind != Tenant::NAME || tenant.is_system())
            .filter_map(|(kind, tenant)| visit_kind(kind, Measure(self, tenant)))
            .filter(|usage| usage.max > SETTINGS_MAX && usage.max < usize::MAX)
            .collect()
    }
}

struct Measure<'s>(&'s State, &'s TenantId);

impl KindVisitor for Measure<'_> {
    type Output = RecordUsage;

    fn visit<T: Kind>(self) -> RecordUsage {
        let (Self(state, tenant), (max, _)) = (self, T::BOUND);
        let (count, max) = (T::count(state, tenant), max(state.feature_level()));
        RecordUsage { tenant: tenant.clone(), kind: T::NAME, count, max }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::apply::records::check_capacity;
    use crate::command::Secret32;
    use crate::ids::{Digest, NodeId};
    use crate::limits::{FEATURE_LEVEL_GROWTH, FEATURE_LEVEL_INTEROP};
    use crate::model::*;
    use crate::outcome::Rejection;
    use crate::price::{ExchangeRate, Metering, PriceEntry};
    use crate::state::{Cluster, Versioned};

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
        for (level, max) in [(FEATURE_LEVEL_INTEROP, earlier), (FEATURE_LEVEL_GROWTH, raised)] {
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
        assert_bound::<Arc<PriceEntry>>(10_000, 200_000);
        assert_bound::<Arc<Metering>>(1_000, 20_000);
        assert_bound::<ExchangeRate>(1_000, 20_000);
        assert_bound::<AlertInstance>(72_064, 4_032_064);
        assert_bound::<Note>(1_000, 1_000);
        assert_bound::<Attribution>(1_000_000, 1_000_000);
    }

    #[test]
    fn bounds_of_reports_hold_on_both_sides() {
        assert_bound::<Schedule>(1_000, 1_000);
        assert_bound::<Dashboard>(1_000, 1_000);
    }

    #[test]
    fn bound_of_inspection_exemptions_holds_on_both_sides() {
        assert_bound::<crate::model::InspectionExemption>(2_000, 2_000);
    }

    #[test]
    fn the_bound_of_inspection_rules_holds_on_both_sides() {
        assert_bound::<InspectionRule>(1_000, 1_000);
    }

    #[test]
    fn bound_of_model_aliases_holds_on_both_sides() {
        assert_bound::<crate::model::ModelAlias>(1_000, 1_000);
    }

    #[test]
    fn bound_of_incidents_holds_on_both_sides() {
        assert_bound::<crate::model::Incident>(1_000, 1_000);
    }

    #[test]
    fn bound_of_processing_activities_holds_on_both_sides() {
        assert_bound::<crate::model::ProcessingActivity>(1_000, 1_000);
    }

    #[test]
    fn bound_of_recording_rules_holds_on_both_sides() {
        assert_bound::<crate::model::RecordingRule>(1_000, 1_000);
    }

    #[test]
    fn bounds_of_intrusion_detection_hold_on_both_sides() {
        assert_bound::<crate::model::Decoy>(100_000, 100_000);
        assert_bound::<crate::model::Baseline>(4_000_000, 4_000_000);
    }

    #[test]
    fn bounds_of_access_reviews_hold_on_both_sides() {
        assert_bound::<AccessReview>(100, 100);
        assert_bound::<ReviewCampaign>(20_000, 20_000);
    }

    #[test]
    fn settings_and_unbounded_kinds_are_not_reported() {
        let mut state = at_level(FEATURE_LEVEL_GROWTH);
        for kind in [LoginPolicy::NAME, Sender::NAME, Grant::NAME] {
            state.lookup.records_in.insert((kind, TenantId::system()), 1);
        }
        assert!(state.record_usage().is_empty());
    }
}
