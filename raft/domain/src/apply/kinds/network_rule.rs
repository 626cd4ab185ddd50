//! Validation and event descriptions of network rules.

use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, networks_bytes, sum, texts};
use crate::apply::validate::{Check, description, distinct, ensure, list, list_of};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, NetworkRule, Permission, ReplayImpact, RequestRate};
use crate::state::State;

impl NetworkRule {
    fn check_addresses(&self) -> Check {
        list_of("networks", self.networks.len(), limits::NETWORK_RULE_NETWORKS_MAX)?;
        list_of("exempt", self.exempt.len(), limits::NETWORK_RULE_NETWORKS_MAX)?;
        list("countries", self.countries.len())?;
        let is_code = |code: &String| code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_uppercase());
        let problem = "must be two-letter ISO 3166 codes in upper case, such as KP";
        ensure(self.countries.iter().all(is_code), "countries", problem)?;
        distinct("countries", &self.countries)
    }

    fn check_rates(&self) -> Check {
        list_of("limits", self.limits.len(), limits::NETWORK_RULE_LIMITS_MAX)?;
        let periods: Vec<u64> = self.limits.iter().map(|limit| limit.period_ms()).collect();
        ensure(distinct("limits", &periods).is_ok(), "limits", "has two limits for the same period")?;
        ensure(
            !self.unauthenticated_only || !self.limits.is_empty(),
            "unauthenticated_only",
            "needs limits",
        )?;
        let levels: Vec<RequestRate> =
            [self.delay_above, self.refuse_above, self.close_above].into_iter().flatten().collect();
        let rises = levels.iter().zip(levels.iter().skip(1)).all(|(lower, higher)| lower.is_below(*higher));
        ensure(rises, "refuse_above", "must be above delay_above and below close_above")
    }
}

impl Kind for NetworkRule {
    const INFO: KindInfo = KindInfo::new("network_rule", "network rule")
        .summary("Blocks or throttles clients by address or country. Rules belong to the tenant system.")
        .listed(KindGroup::Tenant, 20)
        .columns("block countries limits refuse_above observe")
        .main("id description block networks countries exempt limits unauthenticated_only observe")
        .impact(ReplayImpact::None)
        .not_replayed(
            "Network rules act before a call is decided, so there is nothing to replay. Set observe to try \
             one.",
        );
    const TITLE: &'static str = "network rule";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (|_| limits::NETWORK_RULES_MAX, "network rules");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PROTECTION;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.description]),
            texts(&self.countries),
            networks_bytes(self.networks.len().saturating_add(self.exempt.len())),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        let rate = |rate: Option<RequestRate>| rate.map(|rate| rate.to_string());
        let if_set = |number: u32| Some(number).filter(|number| *number > 0);
        Object::new()
            .text("id", &self.id)
            .number("priority", self.priority)
            .set_flag("observe", self.observe)
            .some_texts("networks", self.networks.iter().map(ToString::to_string))
            .some_texts("countries", &self.countries)
            .some_texts("exempt", self.exempt.iter().map(ToString::to_string))
            .set_flag("block", self.block)
            .some_texts("limits", self.limits.iter().map(ToString::to_string))
            .set_flag("unauthenticated_only", self.unauthenticated_only)
            .optional("delay_above", rate(self.delay_above))
            .optional("refuse_above", rate(self.refuse_above))
            .optional("close_above", rate(self.close_above))
            .optional("connection_rate", rate(self.connection_rate))
            .optional_number("connections_max", if_set(self.connections_max))
            .optional_number("requests_per_connection_max", if_set(self.requests_per_connection_max))
            .set_flag("syn_cookies", self.syn_cookies)
            .text("description", &self.description)
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        let problem = "must be system: network rules apply to all tenants. To restrict one tenant, set its \
                       network_config.ip_allowlist";
        ensure(self.tenant.is_system(), "tenant", problem)?;
        description(&self.description)?;
        self.check_addresses()?;
        self.check_rates()?;
        if self.block {
            let selects = !self.networks.is_empty() || !self.countries.is_empty() || !self.exempt.is_empty();
            ensure(selects, "block", "would refuse everyone: give networks, countries or exempt")?;
            return ensure(!self.throttles(), "block", "leaves nothing to throttle: use two rules");
        }
        let problem = "does nothing: give block, limits, a flood threshold or a connection limit";
        ensure(self.throttles() || self.syn_cookies, Self::NAME, problem)
    }

    /// No access decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
