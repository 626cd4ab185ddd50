//! Minimal valid records, of which tests change the fields that they are about.

use std::collections::BTreeMap;

use only1mcp_domain::ids::{ApiKeyId, Digest, GrantId, PrincipalId, RoleId, RuleId, TenantId, UpstreamId};
use only1mcp_domain::model::{
    ApiKey, BillingAccount, Constraints, DenyRule, DenySubject, Glob, Grant, IsolationMode, NetworkConfig,
    Permission, Principal, PrincipalKind, ResourceQuotas, Role, SealMode, SessionMode, Tenant, TenantStatus,
    TenantTier, Transport, Upstream,
};
use only1mcp_domain::time::TimestampMs;

const CREATED_AT: TimestampMs = TimestampMs(0);

pub fn tenant(id: &str) -> Tenant {
    Tenant {
        id: TenantId::new(id).unwrap(),
        name: id.to_owned(),
        tier: TenantTier::Enterprise,
        isolation_mode: IsolationMode::Logical { namespace: id.to_owned(), database_schema: id.to_owned() },
        quotas: ResourceQuotas::template(TenantTier::Enterprise),
        network_config: NetworkConfig::default(),
        data_region: String::new(),
        encryption_key_id: String::new(),
        key: None,
        custom_domain: None,
        branding: None,
        billing_account: BillingAccount::default(),
        cost_center: String::new(),
        created_at: CREATED_AT,
        updated_at: CREATED_AT,
        status: TenantStatus::Active,
        seal_mode: SealMode::Sealed,
        tool_seal_modes: BTreeMap::new(),
        shared_upstreams: None,
        cost_tags: Default::default(),
        count_tokens: None,
        reporting_zone: None,
        fiscal_year_start: None,
        constraints: Constraints::default(),
    }
}

pub fn principal(tenant: &TenantId, id: &str) -> Principal {
    Principal {
        tenant: tenant.clone(),
        id: PrincipalId::new(id).unwrap(),
        kind: PrincipalKind::Person,
        display_name: String::new(),
        email: String::new(),
        personal: None,
        projects: Vec::new(),
        attributes: BTreeMap::new(),
        enabled: true,
        created_at: CREATED_AT,
        updated_at: CREATED_AT,
    }
}

pub fn role(tenant: &TenantId, id: &str, permissions: Vec<Permission>, inherits_from: Vec<RoleId>) -> Role {
    Role {
        tenant: tenant.clone(),
        id: RoleId::new(id).unwrap(),
        name: String::new(),
        description: String::new(),
        permissions,
        inherits_from,
        constraints: Constraints::default(),
        created_at: CREATED_AT,
        created_by: String::new(),
    }
}

pub fn grant(tenant: &TenantId, id: &str, principal: &str, role: &str) -> Grant {
    Grant {
        tenant: tenant.clone(),
        id: GrantId::new(id).unwrap(),
        principal: PrincipalId::new(principal).unwrap(),
        role: RoleId::new(role).unwrap(),
        projects: Vec::new(),
        conditions: Constraints::default(),
        waive_mfa: false,
        expires_at: None,
        created_at: CREATED_AT,
        created_by: String::new(),
        starts_at: None,
        approves: None,
    }
}

pub fn upstream(tenant: &TenantId, id: &str) -> Upstream {
    Upstream {
        tenant: tenant.clone(),
        id: UpstreamId::new(id).unwrap(),
        description: String::new(),
        transport: Transport::Http { url: "http://127.0.0.1:1/mcp".to_owned() },
        session_mode: SessionMode::SharedStateless,
        headers: Vec::new(),
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 1,
        call_timeout_ms: 1_000,
        handling: Default::default(),
        created_at: CREATED_AT,
        updated_at: CREATED_AT,
        environment: Default::default(),
    }
}

pub fn key(tenant: &TenantId, principal: &str, id: ApiKeyId) -> ApiKey {
    ApiKey {
        id,
        tenant: tenant.clone(),
        principal: PrincipalId::new(principal).unwrap(),
        mac: Digest::default(),
        label: String::new(),
        created_at: CREATED_AT,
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
    }
}

pub fn deny(tenant: &TenantId, id: &str, tools: &str, subject: DenySubject) -> DenyRule {
    let (tenant, id, tools) = (tenant.clone(), RuleId::new(id).unwrap(), Glob::new(tools).unwrap());
    let (when, starts_at, expires_at) = (None, None, None);
    DenyRule {
        tenant,
        id,
        tools,
        subject,
        when,
        starts_at,
        expires_at,
        observe: false,
        description: String::new(),
    }
}
