//! Reduces records to the fields that affect decisions: no secrets, no personal data except ids, no free text. Records
//! that can hold secrets list every field, so that adding one forces a decision here.

use std::collections::BTreeMap;

use crate::decide::Hints;
use crate::model::{
    AnyRecord, Approvers, BillingAccount, Confidential, CostTags, DeclaredModel, DenyRule, Grant, Handling,
    IsolationMode, Lease, LoginPolicy, ModelProvider, NetworkConfig, PinKind, Principal, Project,
    ResourceQuotas, Role, SessionMode, Tenant, TenantTier, ToolLabel, ToolPin, ToolRestriction, Transport,
    Upstream,
};
use crate::records::Record;
use crate::time::TimestampMs;

const NEVER: TimestampMs = TimestampMs(0);

pub trait PolicyRecord: Record {
    /// Returns a record that gives the same decisions as this one; `None` if decisions are the same without it.
    fn deciding_part(&self) -> Option<Self>;
}

impl AnyRecord {
    /// Returns the part of the record that the history keeps, if any. It is persisted.
    pub fn deciding_part(&self) -> Option<Self> {
        match self {
            Self::Tenant(record) => record.deciding_part().map(Into::into),
            Self::Principal(record) => record.deciding_part().map(Into::into),
            Self::Role(record) => record.deciding_part().map(Into::into),
            Self::Grant(record) => record.deciding_part().map(Into::into),
            Self::Restriction(record) => record.deciding_part().map(Into::into),
            Self::Deny(record) => record.deciding_part().map(Into::into),
            Self::Upstream(record) => record.deciding_part().map(Into::into),
            Self::Project(record) => record.deciding_part().map(Into::into),
            Self::LoginPolicy(record) => record.deciding_part().map(Into::into),
            Self::Lease(record) => record.deciding_part().map(Into::into),
            Self::ToolLabel(record) => record.deciding_part().map(Into::into),
            Self::ToolPin(record) => record.deciding_part().map(Into::into),
            _ => None,
        }
    }
}

impl PolicyRecord for Tenant {
    fn deciding_part(&self) -> Option<Self> {
        Some(Self {
            id: self.id.clone(),
            status: self.status,
            network_config: NetworkConfig {
                ip_allowlist: self.network_config.ip_allowlist.clone(),
                allowed_origins: Vec::new(),
            },
            seal_mode: self.seal_mode,
            tool_seal_modes: self.tool_seal_modes.clone(),
            shared_upstreams: self.shared_upstreams.clone(),
            constraints: self.constraints.clone(),
            name: String::new(),
            tier: TenantTier::Starter,
            isolation_mode: IsolationMode::Logical {
                namespace: String::new(),
                database_schema: String::new(),
            },
            quotas: ResourceQuotas::template(TenantTier::Starter),
            data_region: String::new(),
            encryption_key_id: String::new(),
            key: None,
            custom_domain: None,
            branding: None,
            billing_account: BillingAccount::default(),
            cost_center: String::new(),
            created_at: NEVER,
            updated_at: NEVER,
            cost_tags: CostTags::default(),
            count_tokens: None,
            reporting_zone: None,
            fiscal_year_start: None,
        })
    }
}

impl PolicyRecord for Principal {
    fn deciding_part(&self) -> Option<Self> {
        Some(Self {
            tenant: self.tenant.clone(),
            id: self.id.clone(),
            kind: self.kind,
            projects: self.projects.clone(),
            enabled: self.enabled,
            display_name: String::new(),
            email: String::new(),
            personal: None,
            attributes: BTreeMap::new(),
            created_at: NEVER,
            updated_at: NEVER,
        })
    }
}

impl PolicyRecord for Upstream {
    fn deciding_part(&self) -> Option<Self> {
        Some(Self {
            tenant: self.tenant.clone(),
            id: self.id.clone(),
            environment: self.environment,
            enabled: self.enabled,
            disabled_tools: self.disabled_tools.clone(),
            description: String::new(),
            transport: Transport::Http { url: String::new() },
            session_mode: SessionMode::PerSession,
            headers: Vec::new(),
            secrets: None,
            concurrency_max: 0,
            call_timeout_ms: 0,
            handling: Handling { models: self.model_provider().map(model_names), ..Handling::default() },
            created_at: NEVER,
            updated_at: NEVER,
        })
    }
}

fn model_names(provider: &ModelProvider) -> Box<ModelProvider> {
    let name = |model: &DeclaredModel| DeclaredModel { name: model.name.clone(), ..DeclaredModel::default() };
    Box::new(ModelProvider { models: provider.models.iter().map(name).collect(), ..ModelProvider::default() })
}

impl PolicyRecord for Role {
    fn deciding_part(&self) -> Option<Self> {
        let (name, description, created_by) = Default::default();
        Some(Self { name, description, created_by, created_at: NEVER, ..self.clone() })
    }
}

impl PolicyRecord for Grant {
    fn deciding_part(&self) -> Option<Self> {
        Some(Self { created_by: String::new(), created_at: NEVER, ..self.clone() })
    }
}

impl PolicyRecord for ToolRestriction {
    fn deciding_part(&self) -> Option<Self> {
        let (description, approvers) = (String::new(), Approvers::default());
        Some(Self { description, approvers, approval_ms: 0, rate_limit: None, ..self.clone() })
    }
}

impl PolicyRecord for DenyRule {
    fn deciding_part(&self) -> Option<Self> {
        Some(Self { description: String::new(), ..self.clone() })
    }
}

impl PolicyRecord for Lease {
    fn deciding_part(&self) -> Option<Self> {
        self.has_lapsed().then(|| Self {
            tenant: self.tenant.clone(),
            id: self.id.clone(),
            principal: self.principal.clone(),
            provider: self.provider.clone(),
            status: self.status,
            projects: self.projects.clone(),
            secrets: Confidential::default(),
            logged_in_at_ms: 0,
            checked_at_ms: 0,
            ends_at_ms: 0,
            claim: 0,
            is_failing: false,
            was_disabled: false,
        })
    }
}

impl PolicyRecord for ToolLabel {
    fn deciding_part(&self) -> Option<Self> {
        Some(Self { description: String::new(), exposure_ms: 0, ..self.clone() })
    }
}

impl PolicyRecord for Project {
    fn deciding_part(&self) -> Option<Self> {
        Some(Self { description: String::new(), ..self.clone() })
    }
}

impl PolicyRecord for LoginPolicy {
    fn deciding_part(&self) -> Option<Self> {
        let plain = Self::new(self.tenant.clone(), self.id.clone());
        (!self.mfa_roles.is_empty()).then(|| Self { mfa_roles: self.mfa_roles.clone(), ..plain })
    }
}

impl PolicyRecord for ToolPin {
    /// Keeps the tool's existence and its annotations.
    fn deciding_part(&self) -> Option<Self> {
        if self.approved.is_empty() || self.kind != PinKind::Tool {
            return None;
        }
        let approved = match Hints::of_pinned(&self.approved) {
            Some(Hints { read_only, destructive, open_world }) => format!(
                r#"{{"annotations":{{"readOnlyHint":{read_only},"destructiveHint":{destructive},"openWorldHint":{open_world}}}}}"#
            ),
            None => r#"{"digest":""}"#.to_owned(),
        };
        Some(Self {
            tenant: self.tenant.clone(),
            id: self.id.clone(),
            upstream: self.upstream.clone(),
            tool: self.tool.clone(),
            kind: PinKind::Tool,
            holds_marked: false,
            approved,
            seen: String::new(),
            marks: Vec::new(),
        })
    }
}
