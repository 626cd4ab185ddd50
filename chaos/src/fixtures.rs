//! The records of the simulated cluster: its first entry, tenants, principals, grants, and the calls made on them.

use std::collections::BTreeMap;

use only1mcp_consensus::Timing;
use only1mcp_domain::State;
use only1mcp_domain::command::{
    Actor, Command, Entry, FormCluster, RecordCommand, RegisterNode, Secret32, Via,
};
use only1mcp_domain::ids::{
    ApiKeyId, BudgetId, CommandId, Digest, GrantId, IdError, NodeId, PrincipalId, RoleId, TenantId,
    UpstreamId,
};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    ApiKey, BillingAccount, Budget, BudgetScope, ClusterSettings, Constraints, Dimension, Grant,
    IsolationMode, JoinToken, Measure, NetworkConfig, PeriodKind, Principal, PrincipalKind, Quota,
    ResourceQuotas, SealMode, SessionMode, Tenant, TenantStatus, TenantTier, Transport, Upstream,
};
use only1mcp_domain::time::TimestampMs;

use crate::prices;
use crate::rng::Rng;
use crate::world::Shape;

/// The time at which every world begins. Units: milliseconds since the Unix epoch.
pub const BEGIN_MS: u64 = 1_800_000_000_000;
pub const TENANTS: [&str; 3] = ["acme", "beta", TIGHT];
/// The tenant whose limits bind.
pub const TIGHT: &str = "tight";
/// Its principal that also has budgets that never restart.
pub const SPARING: &str = "c2";
/// The sparing principal's budgets that never restart, of calls and of money. One of them binds at the end.
pub const TOTAL: &str = "total";
pub const COST_TOTAL: &str = "cost-total";
/// More calls than any world makes.
pub const PLENTY: i128 = 1_000_000;
/// The tenant whose upstreams serve as registers.
pub const REGISTRAR: &str = "acme";
pub const REGISTERS: u64 = 3;
/// Principals of each tenant that may always call.
pub const CALLERS: [&str; 3] = ["c0", "c1", "c2"];
/// Principals of `acme` whose grants are created and revoked.
pub const GUESTS: [&str; 2] = ["g0", "g1"];
pub const TOOL: &str = "demo__echo";
pub const KEY_HASH_KEY: Secret32 = Secret32([8; 32]);

const AT: TimestampMs = TimestampMs(BEGIN_MS);

pub fn node_name(node: NodeId) -> String {
    format!("n{}", node.0)
}

/// Returns the zone of a node.
pub fn zone(node: NodeId) -> &'static str {
    match node.0 % 3 {
        1 => "a",
        2 => "b",
        _ => "c",
    }
}

fn register(node: NodeId) -> RegisterNode {
    let name = node_name(node);
    RegisterNode {
        token: None,
        peer_address: format!("{name}:{}", crate::node::PEER_PORT),
        admin_address: format!("{name}:7200"),
        http_address: format!("{name}:{}", crate::node::CLIENT_PORT),
        name,
        region: "sim".to_owned(),
        zone: zone(node).to_owned(),
        version: "0".to_owned(),
    }
}

pub fn principal(tenant: &TenantId, id: &str) -> Result<Principal, IdError> {
    Ok(Principal {
        tenant: tenant.clone(),
        id: PrincipalId::new(id)?,
        kind: PrincipalKind::Service,
        display_name: id.to_owned(),
        email: String::new(),
        personal: None,
        projects: Vec::new(),
        attributes: BTreeMap::new(),
        enabled: true,
        created_at: AT,
        updated_at: AT,
    })
}

pub fn key_of(tenant: &TenantId, principal: &str) -> Result<ApiKeyId, IdError> {
    ApiKeyId::new(format!("{tenant}-{principal}"))
}

pub fn key(tenant: &TenantId, owner: &str) -> Result<ApiKey, IdError> {
    Ok(ApiKey {
        id: key_of(tenant, owner)?,
        tenant: tenant.clone(),
        principal: PrincipalId::new(owner)?,
        mac: Digest([1; 32]),
        label: String::new(),
        created_at: AT,
        expires_at: None,
        revoked_at: None,
        projects: Vec::new(),
        tools: Vec::new(),
        last_used_at: None,
        rotated_from: None,
        token: None,
        login: None,
        run_as: None,
        self_service: None,
        terms: None,
    })
}

/// Returns a key that expires after 30 days.
pub fn expiring_key() -> Result<ApiKey, IdError> {
    let expires_at = Some(AT.plus_ms(30 * 24 * 3_600_000));
    Ok(ApiKey { id: ApiKeyId::new("expiring")?, expires_at, ..key(&TenantId::new("acme")?, "c0")? })
}

pub fn grant(tenant: &TenantId, id: &str, principal: &str) -> Result<Grant, IdError> {
    Ok(Grant {
        tenant: tenant.clone(),
        id: GrantId::new(id)?,
        principal: PrincipalId::new(principal)?,
        role: RoleId::new("developer")?,
        projects: Vec::new(),
        conditions: Constraints::default(),
        waive_mfa: true,
        expires_at: None,
        created_at: AT,
        created_by: "sim".to_owned(),
        starts_at: None,
        approves: None,
    })
}

pub fn tenant(id: &TenantId, mode: SealMode) -> Tenant {
    Tenant {
        id: id.clone(),
        name: id.to_string(),
        tier: TenantTier::Starter,
        isolation_mode: IsolationMode::Logical { namespace: id.to_string(), database_schema: String::new() },
        // This limit is counted and lent in every world. It is high enough to serve every client after the faults have
        // ended.
        quotas: ResourceQuotas {
            max_requests_per_minute: Quota::AtMost(5_000),
            ..ResourceQuotas::template(TenantTier::Starter)
        },
        network_config: NetworkConfig::default(),
        data_region: String::new(),
        encryption_key_id: String::new(),
        key: None,
        custom_domain: None,
        branding: None,
        billing_account: BillingAccount::default(),
        cost_center: String::new(),
        created_at: AT,
        updated_at: AT,
        status: TenantStatus::Active,
        seal_mode: mode,
        tool_seal_modes: BTreeMap::new(),
        shared_upstreams: None,
        cost_tags: Default::default(),
        count_tokens: None,
        reporting_zone: None,
        fiscal_year_start: None,
        constraints: Constraints::default(),
    }
}

pub fn without_quotas(mut tenant: Tenant) -> Tenant {
    tenant.quotas.max_requests_per_minute = Quota::Unlimited;
    tenant.quotas.max_concurrent_requests = Quota::Unlimited;
    tenant.quotas.max_tokens_per_day = Quota::Unlimited;
    tenant
}

pub fn upstream(tenant: &TenantId) -> Result<Upstream, IdError> {
    Ok(Upstream {
        tenant: tenant.clone(),
        id: upstream_id()?,
        description: String::new(),
        transport: Transport::Http { url: "http://127.0.0.1:9000/mcp".to_owned() },
        session_mode: SessionMode::PerSession,
        headers: Vec::new(),
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 8,
        call_timeout_ms: 30_000,
        handling: Default::default(),
        created_at: AT,
        updated_at: AT,
        environment: Default::default(),
    })
}

/// Returns a hard budget of calls for the whole tenant.
pub fn budget(tenant: &TenantId, id: &str, amount: i128, period: PeriodKind) -> Result<Budget, IdError> {
    Ok(Budget {
        tenant: tenant.clone(),
        id: BudgetId::new(id)?,
        scope: BudgetScope::default(),
        per: None,
        measure: Measure::Calls,
        period,
        zone: if period == PeriodKind::Day { "UTC".to_owned() } else { String::new() },
        amount,
        hard: true,
        description: String::new(),
        created_at: AT,
        created_by: "sim".to_owned(),
        earlier: None,
        is_tier: false,
    })
}

/// Returns the tight tenant's budgets. Those of calls are nested (the tenant's hour, each principal's hour), crossing
/// (a tool's day), restart while faults strike (a minute), or never restart. Those of money are the tenant's hour and
/// one that never restarts.
pub fn budgets(rng: &mut Rng) -> Result<Vec<Budget>, IdError> {
    let tight = TenantId::new(TIGHT)?;
    let mut make =
        |id: &str, (from, to): (u64, u64), period| budget(&tight, id, rng.between(from, to).into(), period);
    let user = Budget { per: Some(Dimension::Principal), ..make("user", (30, 120), PeriodKind::Hour)? };
    let tool = Budget { per: Some(Dimension::Tool), ..make("tool", (60, 400), PeriodKind::Day)? };
    let sparing = BudgetScope { principal: Some(PrincipalId::new(SPARING)?), ..BudgetScope::default() };
    let total = Budget { scope: sparing.clone(), ..make(TOTAL, (15, 80), PeriodKind::Total)? };
    let hour = make("hour", (50, 250), PeriodKind::Hour)?;
    let minute = make("minute", (20, 120), PeriodKind::Minute)?;
    let cost = in_money(make("cost", (30, 150), PeriodKind::Hour)?);
    let cost_total = Budget { scope: sparing, ..in_money(make(COST_TOTAL, (10, 50), PeriodKind::Total)?) };
    Ok(vec![hour, user, tool, total, cost, cost_total, minute])
}

/// Converts a budget of calls to one of the money that they may cost.
fn in_money(calls: Budget) -> Budget {
    let amount = calls.amount.saturating_mul(prices::declared(Measure::Cost));
    Budget { measure: Measure::Cost, amount, ..calls }
}

/// Returns the id of a register. A register is an upstream of `acme` that nobody calls, and its description is the
/// register's value.
pub fn register_id(number: u64) -> Result<UpstreamId, IdError> {
    UpstreamId::new(format!("register-{number}"))
}

/// Returns the command that writes `value` to a register; with `if_revision`, only if the register has that revision.
pub fn put_register(number: u64, value: u64, if_revision: Option<u64>) -> Result<Command, IdError> {
    let upstream = upstream(&TenantId::new(REGISTRAR)?)?;
    let upstream = Upstream { id: register_id(number)?, description: value.to_string(), ..upstream };
    Ok(Command::Record(RecordCommand::PutUpstream { upstream: Box::new(upstream), if_revision }))
}

/// Returns the value and revision of a register.
pub fn register_in(state: &State, number: u64) -> Option<(u64, u64)> {
    let key = (TenantId::new(REGISTRAR).ok()?, register_id(number).ok()?);
    let record = state.upstreams.get(&key)?;
    Some((record.value.description.parse().ok()?, record.revision))
}

pub fn upstream_id() -> Result<UpstreamId, IdError> {
    UpstreamId::new("demo")
}

/// Returns the settings with which the cluster is formed.
pub fn settings(timing: Timing, shape: &Shape) -> ClusterSettings {
    ClusterSettings {
        heartbeat_ms: timing.heartbeat_ms,
        election_ms_min: timing.election_ms_min,
        election_ms_max: timing.election_ms_max,
        stale_wait_ms_max: shape.stale_wait_ms,
        feature_level: if shape.upgrades { limits::RELEASE_35 } else { limits::FEATURE_LEVEL_MAX },
        ..ClusterSettings::new("sim")
    }
}

pub fn form(settings: ClusterSettings) -> Result<Command, IdError> {
    let system = TenantId::system();
    let first = FormCluster {
        cluster_id: Digest([7; 32]),
        settings,
        node: register(NodeId(1)),
        administrator: principal(&system, "root")?,
        administrator_key: key(&system, "root")?,
        key_hash_key: KEY_HASH_KEY,
        session_key: Secret32([9; 32]),
    };
    Ok(Command::FormCluster(first))
}

/// Returns the commands for a node's join token and its registration.
pub fn admit_node(node: NodeId) -> Result<[Command; 2], IdError> {
    let id = ApiKeyId::new(format!("token-{}", node.0))?;
    let expires_at = AT.plus_ms(24 * 3_600_000);
    let token = JoinToken { id: id.clone(), mac: Digest([3; 32]), created_at: AT, expires_at };
    let node = RegisterNode { token: Some(id), ..register(node) };
    Ok([Command::CreateJoinToken(token), Command::RegisterNode(node)])
}

/// Returns the commands that create tenants, callers, their keys and grants. Answers of `beta` wait until the outcome
/// is committed too.
pub fn setup_commands(has_quotas: bool) -> Result<Vec<Command>, IdError> {
    let mut commands = Vec::new();
    for id in TENANTS {
        let id = TenantId::new(id)?;
        let mode = if id.as_str() == "beta" { SealMode::Completion } else { SealMode::Sealed };
        let mut tenant = tenant(&id, mode);
        if !has_quotas {
            tenant = without_quotas(tenant);
        }
        commands.push(Command::Record(RecordCommand::CreateTenant(Box::new(tenant))));
        commands.push(Command::Record(RecordCommand::PutUpstream {
            upstream: Box::new(upstream(&id)?),
            if_revision: None,
        }));
        for name in CALLERS.iter().chain(&GUESTS) {
            commands.push(Command::Record(RecordCommand::CreatePrincipal(principal(&id, name)?)));
            commands.push(Command::Record(RecordCommand::CreateApiKey(key(&id, name)?)));
        }
        for name in CALLERS {
            let mut grant = grant(&id, &format!("always-{name}"), name)?;
            if !has_quotas {
                // Developers have limits of their own.
                grant.role = RoleId::new("admin")?;
            }
            commands.push(Command::Record(RecordCommand::CreateGrant(grant)));
        }
    }
    Ok(commands)
}

/// Returns an administrative write by the operator, which can safely be sent again.
pub fn write(command_id: [u8; 16], command: Command) -> Result<Entry, IdError> {
    let system = TenantId::system();
    let mut digest = [0x11; 32];
    digest.iter_mut().zip(command_id).for_each(|(byte, id)| *byte = id);
    Ok(Entry {
        actor: Actor {
            principal: PrincipalId::new("root")?,
            key: Some(key_of(&system, "root")?),
            tenant: system,
            via: Via::ApiKey,
            ip: None,
            user_agent: "sim".to_owned(),
            personal: None,
            request_id: String::new(),
            conditions_met: None,
        },
        command_id: Some(CommandId(command_id)),
        request_digest: Digest(digest),
        observed_at: AT,
        command,
        signature: None,
        origin: None,
    })
}

/// Returns a write through a node's local socket.
pub fn local(command_id: [u8; 16], command: Command) -> Result<Entry, IdError> {
    let mut entry = write(command_id, command)?;
    entry.actor.key = None;
    entry.actor.via = Via::LocalSocket;
    Ok(entry)
}
