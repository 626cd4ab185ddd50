//! Tenants: the boundaries of isolation and billing. A closed tenant stays closed.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    CostTags, IsolationMode, Permission, Quota, ResourceQuotas, Tenant, TenantStatus, TenantTier, is_tag_key,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::{State, Versioned};

use crate::audit::Report;
use crate::authority::Required;
use crate::change::Change;
use crate::describe::{described_constraints, seal_mode, texts_by_name};
use crate::json::Object;
use crate::kinds::residency;
use crate::records::{Kind, WriteMode, fits_row};
use crate::validate::{
    Check, constraints, distinct, domain, ensure, filled, invalid, list, list_of, long_list, revision, text,
    zone,
};

impl Kind for Tenant {
    const PERMISSION: Permission = Permission::GlobalAdmin;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let tier = match self.tier {
            TenantTier::Starter => "starter",
            TenantTier::Professional => "professional",
            TenantTier::Enterprise => "enterprise",
            TenantTier::Unlimited => "unlimited",
        };
        let modes = self
            .tool_seal_modes
            .iter()
            .fold(Object::new(), |object, (tool, mode)| object.text(tool, seal_mode(*mode)));
        let object = Object::new()
            .text("id", &self.id)
            .text("name", &self.name)
            .text("tier", tier)
            .text("status", status_name(self.status))
            .object("isolation_mode", isolation(&self.isolation_mode))
            .object("quotas", described_quotas(&self.quotas))
            .texts("ip_allowlist", self.network_config.ip_allowlist.iter().map(ToString::to_string))
            .texts("allowed_origins", &self.network_config.allowed_origins)
            .text("data_region", &self.data_region)
            .text("encryption_key_id", &self.encryption_key_id)
            .optional("custom_domain", self.custom_domain.as_ref())
            .optional("branding", self.branding.as_ref().map(|branding| &branding.display_name))
            .text("billing_account", &self.billing_account.id)
            .text("cost_center", &self.cost_center)
            .text("seal_mode", seal_mode(self.seal_mode))
            .object("tool_seal_modes", modes)
            .object("constraints", described_constraints(&self.constraints));
        let tags = &self.cost_tags;
        // A tenant without tags is described as it was before tags existed.
        let object = if tags.is_empty() {
            object
        } else {
            let object = object.object("cost_tags", texts_by_name(&tags.fixed));
            object.texts("tags_of_principals", &tags.attributes).texts("tags_of_calls", &tags.call_keys)
        };
        let object = match &self.shared_upstreams {
            Some(ids) => object.texts("shared_upstreams", ids),
            None => object,
        };
        let object =
            self.reporting_zone.iter().fold(object, |object, zone| object.text("reporting_zone", zone));
        let start = self.fiscal_year_start.map(|month| month.to_string());
        let object = start.iter().fold(object, |object, month| object.text("fiscal_year_start", month));
        let object = match self.count_tokens {
            Some(counts) => object.flag("count_tokens", counts),
            None => object,
        };
        let object = match &self.key {
            Some(key) => object.text("key_wrapped_by", &key.by),
            None => object,
        };
        object.bounded()
    }

    fn needed_to_put(&self, _state: &State, _must: WriteMode) -> Required {
        Required::operator()
    }

    fn needed_to_create(_tenant: &TenantId) -> Required {
        Required::operator()
    }

    fn needed_to_delete(_tenant: &TenantId) -> Required {
        Required::operator()
    }

    fn check_place(&self, _state: &State, (): &()) -> Check {
        Ok(())
    }

    fn since_level(&self) -> u32 {
        if self.tier == TenantTier::Unlimited { limits::RELEASE_36 } else { Self::SINCE_LEVEL }
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        old.map_or(Ok(()), refuse_closed)?;
        check_fields(state, self)?;
        residency::check(state, old, self)?;
        ensure(old.is_some() || self.status != TenantStatus::Closed, "status", "is closed")
    }

    /// The status and the time of creation stay.
    fn accept(&self, _change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let Some(old) = old else { return Ok(self.clone()) };
        Ok(Self { status: old.status, created_at: old.created_at, ..self.clone() })
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid("tenant", "is never deleted: close it"))
    }
}

pub(crate) fn set_status(
    change: &mut Change<'_>,
    id: &TenantId,
    status: TenantStatus,
    if_revision: Option<u64>,
) -> Result<Report, Rejection> {
    let old = find(change.state, id)?.clone();
    revision(if_revision, old.revision)?;
    refuse_closed(&old.value)?;
    if id.is_system() {
        return Err(Rejection::BuiltIn { kind: "tenant".to_owned(), id: id.as_str().to_owned() });
    }
    let new = Tenant { status, updated_at: change.entry.observed_at, ..old.value.clone() };
    let level = change.state.feature_level();
    let report = Report::changed(Some(old.value.describe(level)), Some(new.describe(level)))
        .detail("status", status_name(status))
        .severity(Severity::Warning);
    if status == TenantStatus::Active && old.value.status != status {
        crate::people::ending::resume_tenant(change, id);
    }
    change.put(new);
    change.policy_changed(Some(id));
    Ok(report)
}

fn check_fields(state: &State, tenant: &Tenant) -> Check {
    let label = |field, value: &str| text(field, value, limits::LABEL_BYTES_MAX);
    filled("name", &tenant.name, limits::LABEL_BYTES_MAX)?;
    match &tenant.isolation_mode {
        IsolationMode::Logical { namespace, database_schema } => {
            label("isolation_mode.namespace", namespace)?;
            label("isolation_mode.database_schema", database_schema)?;
        }
        IsolationMode::Hybrid { dedicated_nodes, .. } => {
            list("isolation_mode.dedicated_nodes", dedicated_nodes.len())?;
        }
        IsolationMode::Physical { dedicated_cluster, dedicated_database, dedicated_network } => {
            label("isolation_mode.dedicated_cluster", dedicated_cluster)?;
            label("isolation_mode.dedicated_database", dedicated_database)?;
            label("isolation_mode.dedicated_network", dedicated_network)?;
        }
    }
    let network = &tenant.network_config;
    list_of("network_config.ip_allowlist", network.ip_allowlist.len(), limits::NETWORKS_MAX)?;
    list("network_config.allowed_origins", network.allowed_origins.len())?;
    network
        .allowed_origins
        .iter()
        .try_for_each(|origin| filled("network_config.allowed_origins", origin, limits::LABEL_BYTES_MAX))?;
    label("data_region", &tenant.data_region)?;
    label("encryption_key_id", &tenant.encryption_key_id)?;
    if let Some(branding) = &tenant.branding {
        label("branding.display_name", &branding.display_name)?;
        text("branding.logo_url", &branding.logo_url, limits::DESCRIPTION_BYTES_MAX)?;
    }
    label("billing_account.id", &tenant.billing_account.id)?;
    label("billing_account.contact", &tenant.billing_account.contact)?;
    label("cost_center", &tenant.cost_center)?;
    list("tool_seal_modes", tenant.tool_seal_modes.len())?;
    let tools = tenant.tool_seal_modes.keys();
    tools.into_iter().try_for_each(|tool| filled("tool_seal_modes", tool, limits::TOOL_NAME_BYTES_MAX))?;
    check_cost_tags(&tenant.cost_tags)?;
    let may_count = state.feature_level() >= limits::release_35::COST_BASIS;
    ensure(may_count || tenant.count_tokens.is_none(), "count_tokens", "needs a higher feature level")?;
    tenant.reporting_zone.iter().try_for_each(|name| zone("reporting_zone", name))?;
    let is_month = tenant.fiscal_year_start.is_none_or(|month| (1..=12).contains(&month));
    ensure(is_month, "fiscal_year_start", "must be a month from 1 to 12")?;
    long_list(state, "shared_upstreams", tenant.shared_upstreams.as_ref().map_or(0, Vec::len))?;
    constraints(state, &tenant.constraints)?;
    // Here, because the first refusal is recorded in the chain.
    fits_row(tenant)?;
    check_custom_domain(state, tenant)
}

fn check_cost_tags(tags: &CostTags) -> Check {
    let key = |field: &str, key: &str| ensure(is_tag_key(key), field, "holds what is no key of a tag");
    let (fixed, attributes, calls) = ("cost_tags.fixed", "cost_tags.attributes", "cost_tags.call_keys");
    list_of(fixed, tags.fixed.len(), limits::TAGS_MAX)?;
    for (name, value) in &tags.fixed {
        key(fixed, name)?;
        filled(fixed, value, limits::TAG_VALUE_BYTES_MAX)?;
    }
    for (field, names) in [(attributes, &tags.attributes), (calls, &tags.call_keys)] {
        list_of(field, names.len(), limits::TAGS_MAX)?;
        names.iter().try_for_each(|name| key(field, name))?;
        distinct(field, names)?;
    }
    Ok(())
}

fn check_custom_domain(state: &State, tenant: &Tenant) -> Check {
    let Some(wanted) = &tenant.custom_domain else { return Ok(()) };
    domain("custom_domain", wanted)?;
    match state.lookup.domain(wanted) {
        Some(owner) if *owner != tenant.id => Err(already_exists("custom domain", wanted)),
        _ => Ok(()),
    }
}

pub(crate) fn find<'s>(state: &'s State, id: &TenantId) -> Result<&'s Versioned<Tenant>, Rejection> {
    state.tenants.get(id).ok_or_else(|| not_found("tenant", id.as_str()))
}

fn refuse_closed(tenant: &Tenant) -> Check {
    match tenant.status {
        TenantStatus::Active | TenantStatus::Suspended => Ok(()),
        TenantStatus::Closed => Err(Rejection::TenantClosed { tenant: tenant.id.as_str().to_owned() }),
    }
}

/// Checks that the tenant exists and is not closed, so its records may be changed.
pub(crate) fn ensure_open(state: &State, id: &TenantId) -> Check {
    find(state, id).and_then(|tenant| refuse_closed(&tenant.value))
}

/// Checks that the tenant's people can be held, released and erased. These obligations last until it is purged.
pub(crate) fn ensure_not_purged(state: &State, id: &TenantId) -> Check {
    if state.feature_level() < limits::release_35::AUTHORITY || state.purge_of(id).is_some() {
        return ensure_open(state, id);
    }
    find(state, id).map(drop)
}

/// Whether the tenant's data must stay in a region.
pub(crate) fn is_resident(state: &State, id: &TenantId) -> bool {
    state.tenants.get(id).is_some_and(|tenant| tenant.value.key.is_some())
}

pub(crate) fn quotas<'s>(state: &'s State, id: &TenantId) -> Result<&'s ResourceQuotas, Rejection> {
    find(state, id).map(|tenant| &tenant.value.quotas)
}

pub(crate) fn not_found(kind: &str, id: &str) -> Rejection {
    Rejection::NotFound { kind: kind.to_owned(), id: id.to_owned() }
}

pub(crate) fn already_exists(kind: &str, id: &str) -> Rejection {
    Rejection::AlreadyExists { kind: kind.to_owned(), id: id.to_owned() }
}

fn status_name(status: TenantStatus) -> &'static str {
    match status {
        TenantStatus::Active => "active",
        TenantStatus::Suspended => "suspended",
        TenantStatus::Closed => "closed",
    }
}

fn isolation(mode: &IsolationMode) -> Object {
    match mode {
        IsolationMode::Logical { namespace, database_schema } => {
            Object::new().text("kind", "logical").text("namespace", namespace).text("schema", database_schema)
        }
        IsolationMode::Hybrid { dedicated_nodes, shared_storage } => Object::new()
            .text("kind", "hybrid")
            .texts("dedicated_nodes", dedicated_nodes.iter().map(u64::to_string))
            .flag("shared_storage", *shared_storage),
        IsolationMode::Physical { dedicated_cluster, dedicated_database, dedicated_network } => Object::new()
            .text("kind", "physical")
            .text("cluster", dedicated_cluster)
            .text("database", dedicated_database)
            .text("network", dedicated_network),
    }
}

/// The quotas that are limited.
fn described_quotas(quotas: &ResourceQuotas) -> Object {
    let named = [
        ("max_concurrent_requests", quotas.max_concurrent_requests),
        ("max_requests_per_minute", quotas.max_requests_per_minute),
        ("cpu_millicores", quotas.cpu_millicores),
        ("memory_mib", quotas.memory_mib),
        ("storage_mib", quotas.storage_mib),
        ("max_backends", quotas.max_backends),
        ("max_users", quotas.max_users),
        ("max_tokens_per_day", quotas.max_tokens_per_day),
        ("max_context_size", quotas.max_context_size),
        ("bandwidth_mbps", quotas.bandwidth_mbps),
        ("max_connections", quotas.max_connections),
    ];
    named.into_iter().fold(Object::new(), |object, (name, quota)| match quota {
        Quota::AtMost(max) => object.number(name, max),
        Quota::Unlimited => object,
    })
}
