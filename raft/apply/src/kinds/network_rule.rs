//! Validation and event descriptions of network rules.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{NetworkRule, Permission, RequestRate};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, distinct, ensure, list, list_of};

fn check_addresses(rule: &NetworkRule) -> Check {
    list_of("networks", rule.networks.len(), limits::NETWORK_RULE_NETWORKS_MAX)?;
    list_of("exempt", rule.exempt.len(), limits::NETWORK_RULE_NETWORKS_MAX)?;
    list("countries", rule.countries.len())?;
    let is_code = |code: &String| code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_uppercase());
    let problem = "must be two-letter ISO 3166 codes in upper case, such as KP";
    ensure(rule.countries.iter().all(is_code), "countries", problem)?;
    distinct("countries", &rule.countries)
}

fn check_rates(rule: &NetworkRule) -> Check {
    list_of("limits", rule.limits.len(), limits::NETWORK_RULE_LIMITS_MAX)?;
    let periods: Vec<u64> = rule.limits.iter().map(|limit| limit.period_ms()).collect();
    ensure(distinct("limits", &periods).is_ok(), "limits", "has two limits for the same period")?;
    ensure(!rule.unauthenticated_only || !rule.limits.is_empty(), "unauthenticated_only", "needs limits")?;
    let levels: Vec<RequestRate> =
        [rule.delay_above, rule.refuse_above, rule.close_above].into_iter().flatten().collect();
    let rises = levels.iter().zip(levels.iter().skip(1)).all(|(lower, higher)| lower.is_below(*higher));
    ensure(rises, "refuse_above", "must be above delay_above and below close_above")
}

impl Kind for NetworkRule {
    const TITLE: &'static str = "network rule";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_24::PROTECTION;

    type Options = ();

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
        check_addresses(self)?;
        check_rates(self)?;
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
