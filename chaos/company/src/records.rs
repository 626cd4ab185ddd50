//! The records that the company's administrators write.

use std::collections::BTreeMap;

use anyhow::Result;
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::ids::{
    BudgetId, Digest, GrantId, MeteringId, PriceId, PrincipalId, RecordId, RoleId, TenantId, UpstreamId,
};
use only1mcp_domain::model::{
    AccessOffer, AnyRecord, ApiKey, Approvers, Budget, Constraints, CostTags, Dimension, Glob, Grant,
    IsolationMode, Measure, PeriodKind, Permission, Principal, PrincipalKind, Provider, Quota,
    ResourceQuotas, Role, SealMode, SessionMode, Tenant, TenantStatus, TenantTier, Transport, Upstream,
};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{
    Amounts, Currency, ExchangeRate, Meter, Metering, PriceEntry, PriceLine, PriceSubject, UsageSource,
};
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;
use only1mcp_node::host::HostEntropy;

use crate::clock::DAY_MS;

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

pub fn put(record: impl Into<AnyRecord>) -> Command {
    let write = RecordWrite::Put { record: Box::new(record.into()), if_revision: None };
    let list = vec![RecordChange { write, signature: None }];
    Command::Change(Changes { source: None, take_over: false, list })
}

/// Returns the tenant. It has no hard limit that all callers share: a call that waits for its own allowance would hold
/// up every other call on that account, and an accelerated day consists of such calls.
pub fn tenant(id: &TenantId, users_max: usize, now: TimestampMs) -> Tenant {
    Tenant {
        id: id.clone(),
        name: "Acme".to_owned(),
        tier: TenantTier::Enterprise,
        isolation_mode: IsolationMode::Logical { namespace: id.to_string(), database_schema: String::new() },
        quotas: ResourceQuotas {
            max_users: Quota::AtMost(users_max as u64),
            max_requests_per_minute: Quota::Unlimited,
            max_concurrent_requests: Quota::Unlimited,
            ..ResourceQuotas::template(TenantTier::Enterprise)
        },
        network_config: Default::default(),
        data_region: String::new(),
        encryption_key_id: String::new(),
        key: None,
        custom_domain: None,
        branding: None,
        billing_account: Default::default(),
        cost_center: "engineering".to_owned(),
        created_at: now,
        updated_at: now,
        status: TenantStatus::Active,
        seal_mode: SealMode::Sealed,
        tool_seal_modes: BTreeMap::new(),
        shared_upstreams: None,
        cost_tags: CostTags { attributes: vec!["team".to_owned()], ..CostTags::default() },
        constraints: Constraints::default(),
    }
}

pub fn principal(tenant: &TenantId, id: &PrincipalId, kind: PrincipalKind, now: TimestampMs) -> Principal {
    Principal {
        tenant: tenant.clone(),
        id: id.clone(),
        kind,
        display_name: format!("Name of {id}"),
        email: if kind == PrincipalKind::Person { format!("{id}@acme.example") } else { String::new() },
        personal: None,
        projects: Vec::new(),
        attributes: BTreeMap::new(),
        enabled: true,
        created_at: now,
        updated_at: now,
    }
}

pub fn key(tenant: &TenantId, owner: &PrincipalId, now: TimestampMs, days: Option<u64>) -> ApiKey {
    ApiKey {
        id: secret::key_id(HostEntropy.bytes()),
        tenant: tenant.clone(),
        principal: owner.clone(),
        mac: Digest(HostEntropy.bytes()),
        label: "workstation".to_owned(),
        created_at: now,
        expires_at: days.map(|days| now.plus_ms(days * DAY_MS)),
        revoked_at: None,
        projects: Vec::new(),
        tools: Vec::new(),
        last_used_at: None,
        rotated_from: None,
        token: None,
        login: None,
        run_as: None,
    }
}

pub fn grant(tenant: &TenantId, owner: &PrincipalId, role: &str, now: TimestampMs) -> Result<Command> {
    Ok(Command::Record(RecordCommand::CreateGrant(Grant {
        tenant: tenant.clone(),
        id: GrantId::new(format!("{owner}-{role}"))?,
        principal: owner.clone(),
        role: RoleId::new(role)?,
        projects: Vec::new(),
        conditions: Constraints::default(),
        waive_mfa: false,
        starts_at: None,
        expires_at: None,
        approves: None,
        created_at: now,
        created_by: "system/root".to_owned(),
    })))
}

pub fn upstream_ids(count: usize) -> Result<Vec<UpstreamId>> {
    let names = PRODUCTS.iter().cycle().zip(0..count);
    names.map(|(product, number)| Ok(UpstreamId::new(format!("{product}-{number}"))?)).collect()
}

pub fn upstream(tenant: &TenantId, id: &UpstreamId, url: &str, now: TimestampMs) -> Command {
    let upstream = Box::new(Upstream {
        tenant: tenant.clone(),
        id: id.clone(),
        description: String::new(),
        transport: Transport::Http { url: format!("{url}/{id}/mcp") },
        session_mode: SessionMode::PerSession,
        headers: Vec::new(),
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 1_000,
        call_timeout_ms: 30_000,
        handling: Default::default(),
        created_at: now,
        updated_at: now,
        environment: Default::default(),
    });
    Command::Record(RecordCommand::PutUpstream { upstream, if_revision: None })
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
