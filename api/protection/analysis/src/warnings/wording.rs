//! Describes an outage, and what to do about it.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::model::RecordName;
use only1mcp_enforcer::{LimitUse, Obstacle};
use only1mcp_proto::admin as pb;

use super::outages::Outage;
use super::review::Review;
use super::unpriced::unpriced_tools;
use crate::lint::item_list;

/// The items that one outage lists.
const ITEMS_MAX: usize = 1_000;

/// Returns the record that sets a limit, and what the limit is called there.
fn source_of(used: &LimitUse) -> (RecordName, &'static str) {
    let tenant = &used.account.tenant;
    let (kind, name, noun) = match &used.account.limit {
        LimitId::Budget(id) => ("budget", id.as_str(), "budget"),
        LimitId::Run(id) => ("run", id.as_str(), "budget"),
        LimitId::QuotaRequests => ("tenant", tenant.as_str(), "request quota"),
        LimitId::QuotaTokens => ("tenant", tenant.as_str(), "token quota"),
        LimitId::QuotaConcurrency => ("tenant", tenant.as_str(), "concurrency quota"),
        LimitId::QuotaConnections => ("tenant", tenant.as_str(), "connection quota"),
        LimitId::TenantRequests => ("tenant", tenant.as_str(), "rate limit"),
        LimitId::TenantCost => ("tenant", tenant.as_str(), "daily cost limit"),
        LimitId::RoleRequests(id) => ("role", id.as_str(), "rate limit"),
        LimitId::RoleCost(id) => ("role", id.as_str(), "daily cost limit"),
        LimitId::GrantRequests(id) => ("grant", id.as_str(), "rate limit"),
        LimitId::GrantCost(id) => ("grant", id.as_str(), "daily cost limit"),
        LimitId::RuleRate(id) => ("restriction", id.as_str(), "rate limit"),
    };
    (RecordName { kind: kind.to_owned(), tenant: tenant.clone(), name: name.to_owned() }, noun)
}

fn rule_of(tenant: &TenantId, obstacle: &Obstacle) -> Option<RecordName> {
    let kind = match obstacle.reason {
        Reason::ExplicitDeny => "deny",
        Reason::ToolRestricted => "restriction",
        _ => return None,
    };
    Some(RecordName {
        kind: kind.to_owned(),
        tenant: tenant.clone(),
        name: obstacle.rule.as_ref()?.to_string(),
    })
}

impl Review {
    /// Costs are reported by item, so whoever sees them knows the names.
    pub(super) fn may_name_items(&self, tenant: &TenantId) -> bool {
        self.may_read(tenant, "upstream") || self.may_read(tenant, "price")
    }

    pub(super) fn describe(&self, tenant: &TenantId, outage: &Outage) -> String {
        let Outage { obstacle, items, is_for_everybody } = outage;
        let limit = obstacle.limit.as_ref().map(source_of).filter(|(record, _)| self.knows(record));
        let noun = limit.as_ref().map_or("limit", |(_, noun)| *noun);
        let sees_costs = self.may_read(tenant, "price");
        let or_soft = if noun == "budget" { ", or make the budget soft" } else { "" };
        let detail = &obstacle.detail;
        let why = match (obstacle.reason, obstacle.limit.as_ref().filter(|_| limit.is_some() && sees_costs)) {
            (Reason::NoPrice, _) if sees_costs && detail.contains("exchange rate") => "A price is in a currency without a valid exchange rate. Add the rate, or set the price in USD".to_owned(),
            (Reason::NoPrice, _) => format!("A hard {noun} needs a price for every call. Set the missing prices, which can be free{or_soft}"),
            (Reason::NoBound, _) => format!("A hard {noun} needs the most that one call can use. Declare that in the metering or the model{or_soft}"),
            (Reason::BudgetExceeded | Reason::ConcurrencyExceeded, Some(LimitUse { limit, used, .. })) => {
                let [amount, spent] = [limit.amount, *used].map(|units| limit.measure.quantity(units));
                let usage = if *used > 0 && limit.amount > 0 { format!(" after {spent} in this period") } else { String::new() };
                format!("The {noun} of {amount} is too low for one call{usage}. Raise it{or_soft}")
            }
            (Reason::BudgetExceeded | Reason::ConcurrencyExceeded, None) => format!("A {noun} is too low for one call. Raise it{or_soft}"),
            (Reason::ContextExceeded, _) => "The quota on context size is too low for an ordinary call. Raise it".to_owned(),
            (Reason::TlsRequired, _) => "Health data needs an encrypted connection. Use an https URL".to_owned(),
            (Reason::AgreementRequired, _) => "Health data needs a current business associate agreement. Record one for each recipient".to_owned(),
            (Reason::ToolRestricted, _) => "Nobody has both the permission and a role that the restriction allows. Allow more roles, or grant one of them".to_owned(),
            (Reason::ExplicitDeny, _) => "The rule applies to everybody. If that is not intended, narrow it, or let it only observe".to_owned(),
            _ => "No caller meets the conditions of the tenant and of a role. Adjust those conditions".to_owned(),
        };
        let record = limit.map(|(record, _)| record).or_else(|| rule_of(tenant, obstacle));
        let record = record.map(|record| format!("{} {}: ", record.kind, record.name)).unwrap_or_default();
        let is_unlisted = self.may_name_items(tenant) && items.iter().any(|item| item.contains('*'));
        let caveat = if is_unlisted {
            ". Tools that an upstream has not listed yet could not be checked one by one"
        } else {
            ""
        };
        let items = if self.may_name_items(tenant) {
            item_list(&self.after, tenant, items)
        } else {
            "some tools or models".to_owned()
        };
        let callers = if *is_for_everybody { "" } else { " for some callers" };
        format!(
            "{record}calls to {items} will be refused{callers} with {}. {why}{caveat}",
            obstacle.reason.code()
        )
    }

    pub(super) fn outage_message(&self, tenant: &TenantId, outage: &Outage) -> pb::Outage {
        let reason = outage.obstacle.reason;
        let mut message =
            pb::Outage { tenant: tenant.to_string(), reason: reason.code().to_owned(), ..Default::default() };
        if self.may_name_items(tenant) {
            message.items = outage.items.iter().take(ITEMS_MAX).cloned().collect();
        }
        if reason == Reason::NoPrice && self.may_read(tenant, "price") {
            message.unpriced_tools = unpriced_tools(self, tenant, &outage.items);
        }
        message
    }
}
