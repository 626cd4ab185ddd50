//! The records that the company's administrators write.

use std::collections::BTreeMap;

use anyhow::Result;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{
    BudgetId, Digest, MeteringId, PriceId, PrincipalId, RecordId, RoleId, TenantId, UpstreamId,
};
use only1mcp_domain::model::{
    AccessOffer, ApiKey, Approvers, Budget, Constraints, Dimension, Glob, Measure, PeriodKind, Permission,
    Provider, Quota, Role, Tenant,
};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{
    Amounts, Currency, ExchangeRate, Meter, Metering, PriceEntry, PriceLine, PriceSubject, UsageSource,
};
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_node::host::HostEntropy;
use only1mcp_sample::defaults;
pub use only1mcp_sample::defaults::{grant, principal, put};

pub const TENANT: &str = "acme";
pub const PROVIDER: &str = "sso";
/// The role that people hold temporarily, by approval.
pub const TEMPORARY_ROLE: &str = "on-call";
pub const TEMPORARY_ROLE_DAYS: u64 = 30;
pub const CURRENCIES: [&str; 3] = ["EUR", "GBP", "CHF"];
/// The declared maximum of input tokens, and of output tokens, in one call.
pub const TOKENS_MAX: u64 = 8_000;

/// The first part of upstream names. The first three are priced in [`CURRENCIES`], the others in USD.
const PRODUCTS: [&str; 8] = ["tickets", "wiki", "billing", "search", "git", "warehouse", "calendar", "crm"];
const PICO_USD: i128 = 1_000_000_000_000;

/// Returns the tenant, with a quota of users.
pub fn tenant(id: &TenantId, users_max: usize, now: TimestampMs) -> Tenant {
    let mut tenant = defaults::tenant(id, "Acme", now);
    tenant.quotas.max_users = Quota::AtMost(users_max as u64);
    tenant.cost_center = "engineering".to_owned();
    tenant.cost_tags.attributes = vec!["team".to_owned()];
    tenant
}

pub fn key(tenant: &TenantId, owner: &PrincipalId, now: TimestampMs, days: Option<u64>) -> ApiKey {
    let key = defaults::key(tenant, owner, HostEntropy.bytes(), Digest(HostEntropy.bytes()), now);
    ApiKey { expires_at: days.map(|days| now.plus_ms(days * DAY_MS)), ..key }
}

pub fn upstream_ids(count: usize) -> Result<Vec<UpstreamId>> {
    let names = PRODUCTS.iter().cycle().zip(0..count);
    names.map(|(product, number)| Ok(UpstreamId::new(format!("{product}-{number}"))?)).collect()
}

pub fn upstream(tenant: &TenantId, id: &UpstreamId, url: &str, now: TimestampMs) -> Command {
    defaults::upstream(tenant, id, &format!("{url}/{id}/mcp"), now)
}

/// Returns the identity provider. Everybody it provisions is a `developer`, which has an hourly and a daily limit.
pub fn provider(tenant: &TenantId, scim: &PrincipalId, url: &str) -> Result<Command> {
    Ok(put(Provider {
        issuer: url.to_owned(),
        address: url.to_owned(),
        client_id: "gateway".to_owned(),
        roles: BTreeMap::from([("*".to_owned(), "developer".to_owned())]),
        scim_principal: scim.to_string(),
        ..Provider::new(tenant.clone(), RecordId::new(PROVIDER)?)
    }))
}

pub fn temporary_role(tenant: &TenantId, now: TimestampMs) -> Result<Command> {
    Ok(put(Role {
        tenant: tenant.clone(),
        id: RoleId::new(TEMPORARY_ROLE)?,
        name: "On call".to_owned(),
        description: String::new(),
        permissions: vec![Permission::AuditView],
        inherits_from: Vec::new(),
        constraints: Constraints::default(),
        created_at: now,
        created_by: "system/root".to_owned(),
    }))
}

pub fn offer(tenant: &TenantId) -> Result<Command> {
    Ok(put(AccessOffer {
        tenant: tenant.clone(),
        id: RecordId::new(TEMPORARY_ROLE)?,
        askers: Vec::new(),
        roles: vec![RoleId::new(TEMPORARY_ROLE)?],
        tools: Vec::new(),
        approvers: Approvers::default(),
        for_ms_max: TEMPORARY_ROLE_DAYS * DAY_MS,
        break_glass: false,
        description: String::new(),
        issued_by: None,
    }))
}

/// Returns a hard daily budget for each person, and a soft monthly one for the tenant.
pub fn budgets(tenant: &TenantId, now: TimestampMs) -> Result<[Command; 2]> {
    let budget = |id: &str, per: Option<Dimension>, period, usd: i128| {
        anyhow::Ok(put(Budget {
            tenant: tenant.clone(),
            id: BudgetId::new(id)?,
            scope: Default::default(),
            per,
            measure: Measure::Cost,
            period,
            zone: "UTC".to_owned(),
            amount: usd * PICO_USD,
            hard: per.is_some(),
            description: String::new(),
            created_at: now,
            created_by: "system/root".to_owned(),
            earlier: None,
            is_tier: false,
        }))
    };
    Ok([
        budget("daily", Some(Dimension::Principal), PeriodKind::Day, 80)?,
        budget("monthly", None, PeriodKind::Month, 100_000_000)?,
    ])
}

/// Returns a price for each product, per call and per token, and the metering of all tools.
pub fn prices(tenant: &TenantId) -> Result<Vec<Command>> {
    let line =
        |meter, unit, price| anyhow::Ok(PriceLine { meter, tier_from: 0, unit, price: Exact::parse(price)? });
    let mut commands = Vec::new();
    for (product, currency) in PRODUCTS.iter().zip(CURRENCIES.into_iter().chain(std::iter::repeat("USD"))) {
        let price = Box::new(PriceEntry {
            id: PriceId::new(product)?,
            tenant: tenant.clone(),
            subject: PriceSubject::Tool(Glob::new(format!("{product}-*"))?),
            currency: Currency::parse(currency)?,
            valid_from: TimestampMs(0),
            version: 0,
            lines: vec![
                line(Meter::UncachedInput, 1_000_000, "0.3")?,
                line(Meter::Output, 1_000_000, "1.5")?,
                line(Meter::Call, 1, "0.0005")?,
            ],
            free: Vec::new(),
            variants: Vec::new(),
            token_limits: Default::default(),
            imported: false,
            validity: Default::default(),
        });
        commands.push(Command::Record(RecordCommand::PutPrice { price, if_revision: None }));
    }
    let pointer = |meter, pointer: &str| (meter, UsageSource::Pointer(pointer.to_owned()));
    let metering = Box::new(Metering {
        id: MeteringId::new("tokens")?,
        tenant: tenant.clone(),
        tools: Glob::new("*")?,
        provider: "internal".to_owned(),
        model: "assistant-large".to_owned(),
        other_models: Vec::new(),
        model_pointer: None,
        total_pointer: None,
        usage: vec![pointer(Meter::UncachedInput, "/usage/input"), pointer(Meter::Output, "/usage/output")],
        bounds: Amounts::default().with(Meter::UncachedInput, TOKENS_MAX).with(Meter::Output, TOKENS_MAX),
        tags: Default::default(),
    });
    commands.push(Command::Record(RecordCommand::PutMetering { metering, if_revision: None }));
    Ok(commands)
}

/// Returns the exchange rates of one day.
pub fn rates(day: u64, valid_from: TimestampMs) -> Result<Vec<Command>> {
    let usd_per_unit = Exact::parse(&format!("1.{:04}", 1_001 + day * 38 % 2_000))?;
    let rate = |currency| {
        let rate =
            ExchangeRate { currency: Currency::parse(currency)?, usd_per_unit, valid_from, version: 0 };
        Ok(Command::Record(RecordCommand::PutExchangeRate(rate)))
    };
    CURRENCIES.into_iter().map(rate).collect()
}
