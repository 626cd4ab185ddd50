//! Records with default settings, for the sample company and the simulated company of `chaos/company`.

use std::collections::BTreeMap;

use anyhow::Result;
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::ids::{Digest, GrantId, PrincipalId, RoleId, TenantId, UpstreamId};
use only1mcp_domain::model::{
    AnyRecord, ApiKey, Constraints, CostTags, Grant, IsolationMode, Principal, PrincipalKind, Quota,
    ResourceQuotas, SealMode, SessionMode, Tenant, TenantStatus, TenantTier, Transport, Upstream,
};
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;

pub fn put(record: impl Into<AnyRecord>) -> Command {
    let write = RecordWrite::Put { record: Box::new(record.into()), if_revision: None };
    let list = vec![RecordChange { write, signature: None }];
    Command::Change(Changes { source: None, take_over: false, list })
}

/// Returns a tenant. It has no hard limit that all callers share: a call that waits for its own allowance would hold
/// up every other call on that account, and an accelerated day consists of such calls.
pub fn tenant(id: &TenantId, name: &str, now: TimestampMs) -> Tenant {
    Tenant {
        id: id.clone(),
        name: name.to_owned(),
        tier: TenantTier::Enterprise,
        isolation_mode: IsolationMode::Logical { namespace: id.to_string(), database_schema: String::new() },
        quotas: ResourceQuotas {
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
        cost_center: String::new(),
        created_at: now,
        updated_at: now,
        status: TenantStatus::Active,
        seal_mode: SealMode::Sealed,
        tool_seal_modes: BTreeMap::new(),
        shared_upstreams: None,
        cost_tags: CostTags::default(),
        count_tokens: None,
        reporting_zone: None,
        fiscal_year_start: None,
        constraints: Constraints::default(),
    }
}

pub fn principal(tenant: &TenantId, id: &PrincipalId, kind: PrincipalKind, now: TimestampMs) -> Principal {
    Principal {
        tenant: tenant.clone(),
        id: id.clone(),
        kind,
        display_name: id.as_str().replace('-', " "),
        email: if kind == PrincipalKind::Person { format!("{id}@example.com") } else { String::new() },
        personal: None,
        projects: Vec::new(),
        attributes: BTreeMap::new(),
        enabled: true,
        created_at: now,
        updated_at: now,
    }
}

/// Returns a key that never expires. Nobody can present it, because no secret is known for `mac`.
pub fn key(tenant: &TenantId, owner: &PrincipalId, id: [u8; 8], mac: Digest, now: TimestampMs) -> ApiKey {
    ApiKey {
        label: "workstation".to_owned(),
        ..ApiKey::new(secret::key_id(id), tenant.clone(), owner.clone(), mac, now)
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

pub fn upstream(tenant: &TenantId, id: &UpstreamId, url: &str, now: TimestampMs) -> Command {
    let upstream = Box::new(Upstream {
        tenant: tenant.clone(),
        id: id.clone(),
        description: String::new(),
        transport: Transport::Http { url: url.to_owned() },
        session_mode: SessionMode::PerSession,
        headers: Vec::new(),
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 1_000,
        call_timeout_ms: only1mcp_domain::limits::CALL_TIMEOUT_MS_MAX,
        handling: Default::default(),
        created_at: now,
        updated_at: now,
        environment: Default::default(),
    });
    Command::Record(RecordCommand::PutUpstream { upstream, if_revision: None })
}
