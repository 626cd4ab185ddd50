//! `ctl tenant`. The submodules provision tenants: start at `provision.rs`.

use anyhow::Context as _;
use clap::{Args, Subcommand, ValueEnum};
use only1mcp_files::omissions::{Mentions, without_fields};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::isolation::{IsolationArgs, missing_flags};
use super::provision;
use crate::access::conditions::{self, ConditionArgs};
use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs, WriteArgs};
use crate::parse::{self, pair, time_text};
use only1mcp_client::provisioning::quotas;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a tenant. It has the quotas of its tier, unless others are given.
    Create {
        /// The id of the tenant.
        id: String,
        #[command(flatten)]
        fields: TenantFields,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Provisions a tenant from a template, with its administrator, a welcome mail and your own hooks: all or nothing.
    Provision(Box<provision::ProvisionArgs>),
    /// Lists tenants.
    List,
    /// Shows one tenant with all its fields; your own by default.
    Show {
        /// The id of the tenant.
        #[arg(default_value = "")]
        id: String,
    },
    /// Changes the fields that are given, and keeps the others.
    Update {
        /// The id of the tenant.
        id: String,
        #[command(flatten)]
        fields: TenantFields,
        /// Removes all conditions before setting those that are given.
        #[arg(long)]
        clear_conditions: bool,
        #[command(flatten)]
        write: ConditionalArgs,
        #[command(flatten)]
        clear: ClearArgs,
    },
    /// Refuses every call of the tenant's principals from now on; its records stay.
    Suspend(StatusArgs),
    /// Resumes a suspended tenant.
    Activate(StatusArgs),
    /// Suspends a tenant permanently. Its id cannot be used again.
    Close(StatusArgs),
    /// Fails: use `close`, and then `purge`.
    #[command(hide = true)]
    Delete(StatusArgs),
    /// Deletes a closed tenant's records, personal data, cost records and audit events. It cannot be undone.
    Purge(super::purge::PurgeArgs),
    /// Shows the quotas with which tenants of each tier start.
    Templates,
}

#[derive(Args, Debug)]
pub(crate) struct StatusArgs {
    /// The id of the tenant.
    id: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Tier {
    Starter,
    Professional,
    Enterprise,
    /// No quotas.
    Unlimited,
}

impl From<Tier> for m::TenantTier {
    fn from(tier: Tier) -> Self {
        match tier {
            Tier::Starter => Self::Starter,
            Tier::Professional => Self::Professional,
            Tier::Enterprise => Self::Enterprise,
            Tier::Unlimited => Self::Unlimited,
        }
    }
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Seal {
    Journaled,
    Sealed,
    BeforeDispatch,
    Completion,
}

#[derive(Args, Debug)]
pub(crate) struct TenantFields {
    /// Display name; the id by default.
    #[arg(long)]
    name: Option<String>,
    /// The tier, which sets the quotas that were not changed by hand. By default unlimited.
    #[arg(long, value_enum)]
    tier: Option<Tier>,
    #[command(flatten)]
    isolation: IsolationArgs,
    /// NAME=NUMBER or NAME=unlimited. May be repeated.
    #[arg(long, value_parser = pair)]
    quota: Vec<(String, String)>,
    /// Region in which the tenant's data stays. Nodes of other regions do not serve its calls, and cannot read its
    /// personal data, attributes and secrets of upstreams. It can be set once, on a node of that region, before the
    /// tenant has principals or upstreams.
    #[arg(long, value_name = "REGION")]
    data_region: Option<String>,
    /// The key that wraps the key of that data: an id, ARN or alias in AWS KMS, a key's name in Vault or an HSM,
    /// or the id of a key in a key file for
    /// tenants (`keys.tenants` in the nodes' configurations). After a change, the new key wraps the same data key.
    #[arg(long, value_name = "ID")]
    encryption_key: Option<String>,
    /// Time zone in which the days of reports and statements begin, such as Europe/Berlin; UTC by default.
    #[arg(long, value_name = "ZONE")]
    reporting_zone: Option<String>,
    /// The month in which the fiscal year begins, 1 to 12. With 4, FY2027 is April 2026 to March 2027.
    #[arg(long, value_name = "MONTH", value_parser = clap::value_parser!(u32).range(1..=12))]
    fiscal_year_start: Option<u32>,
    /// Estimate the tokens of arguments, results and tool definitions, for token limits and prices. On in new tenants.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    count_tokens: Option<bool>,
    /// The default cost center.
    #[arg(long)]
    cost_center: Option<String>,
    /// Tag KEY=VALUE for the cost records of every call; an empty value removes it. May be repeated.
    #[arg(long, value_parser = pair)]
    cost_tag: Vec<(String, String)>,
    /// Attribute of the caller that becomes a tag of cost records; empty for none. May be repeated.
    #[arg(long, value_name = "NAME")]
    tag_from_attribute: Vec<String>,
    /// Tag that a call may set itself, in `_meta["only1mcp/tags"]`; empty for none. May be repeated.
    #[arg(long, value_name = "KEY")]
    tag_from_call: Vec<String>,
    /// The tenant's id in your billing system.
    #[arg(long)]
    billing_id: Option<String>,
    /// The contact for billing questions.
    #[arg(long)]
    billing_contact: Option<String>,
    /// Host name at which the gateway accepts requests for this tenant; empty for none.
    #[arg(long)]
    custom_domain: Option<String>,
    /// How durably a call must be recorded before its response is sent.
    #[arg(long, value_enum)]
    seal_mode: Option<Seal>,
    /// Network from which calls must come, whatever the caller's role; empty for any. May be
    /// repeated.
    #[arg(long, value_name = "CIDR")]
    network: Vec<String>,
    /// Browser origin that the gateway accepts; empty for none. May be repeated.
    #[arg(long)]
    origin: Vec<String>,
    /// Shared upstream to offer; all of them by default. May be repeated; an empty value means none.
    #[arg(long)]
    shared_upstream: Vec<String>,
    /// Offer all shared upstreams again.
    #[arg(long, conflicts_with = "shared_upstream")]
    all_shared_upstreams: bool,
    #[command(flatten)]
    conditions: ConditionArgs,
}

/// An option given with an empty value clears its list.
fn without_empty(values: Vec<String>) -> Vec<String> {
    values.into_iter().filter(|value| !value.is_empty()).collect()
}

impl TenantFields {
    /// Errors: also a change to an isolation without its nodes or cluster.
    fn set_completely(self, tenant: &mut m::Tenant) -> anyhow::Result<()> {
        let before = missing_flags(tenant);
        self.set(tenant)?;
        missing_flags(tenant)
            .filter(|now| Some(*now) != before)
            .map_or(Ok(()), |missing_flags| Err(anyhow::anyhow!(missing_flags)))
    }

    /// Sets the fields that were given.
    pub(crate) fn set(self, tenant: &mut m::Tenant) -> anyhow::Result<()> {
        self.isolation.set(tenant)?;
        if let Some(name) = self.name {
            tenant.name = name;
        }
        if let Some(tier) = self.tier {
            tenant.tier = m::TenantTier::from(tier).into();
        }
        if let Some(seal) = self.seal_mode {
            tenant.seal_mode = match seal {
                Seal::Journaled => m::SealMode::Journaled,
                Seal::Sealed => m::SealMode::Sealed,
                Seal::BeforeDispatch => m::SealMode::BeforeDispatch,
                Seal::Completion => m::SealMode::Completion,
            }
            .into();
        }
        for (name, value) in &self.quota {
            quotas::set(tenant.quotas.get_or_insert_default(), name, value)?;
        }
        if let Some(region) = self.data_region {
            tenant.data_region = region;
        }
        if let Some(key) = self.encryption_key {
            tenant.encryption_key_id = key;
        }
        if let Some(cost_center) = self.cost_center {
            tenant.cost_center = cost_center;
        }
        tenant.reporting_zone = self.reporting_zone.or(tenant.reporting_zone.take());
        tenant.fiscal_year_start = self.fiscal_year_start.or(tenant.fiscal_year_start);
        tenant.count_tokens = self.count_tokens.or(tenant.count_tokens);
        let tags = tenant.cost_tags.get_or_insert_default();
        parse::set_pairs(&mut tags.fixed, self.cost_tag);
        for (names, named) in
            [(&mut tags.attributes, self.tag_from_attribute), (&mut tags.call_keys, self.tag_from_call)]
        {
            if !named.is_empty() {
                *names = without_empty(named);
            }
        }
        if let Some(id) = self.billing_id {
            tenant.billing_account.get_or_insert_default().id = id;
        }
        if let Some(contact) = self.billing_contact {
            tenant.billing_account.get_or_insert_default().contact = contact;
        }
        if let Some(domain) = self.custom_domain {
            tenant.custom_domain = (!domain.is_empty()).then_some(domain);
        }
        if !self.network.is_empty() {
            tenant.network_config.get_or_insert_default().ip_allowlist = without_empty(self.network);
        }
        if !self.origin.is_empty() {
            tenant.network_config.get_or_insert_default().allowed_origins = without_empty(self.origin);
        }
        if !self.shared_upstream.is_empty() {
            tenant.shared_upstreams = Some(m::TextList { items: without_empty(self.shared_upstream) });
        }
        if self.all_shared_upstreams {
            tenant.shared_upstreams = None;
        }
        if self.conditions.any() {
            tenant.constraints = Some(self.conditions.message());
        }
        Ok(())
    }
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    use m::TenantStatus::{Active, Closed, Suspended};
    match command {
        Command::Create { id, fields, write } => create(session, id, fields, write).await,
        Command::Provision(args) => Box::pin(provision::run(session, *args)).await,
        Command::List => list(session).await,
        Command::Show { id } => session.printer.record(&to_json(&get(session, id).await?)),
        Command::Update { id, fields, clear_conditions, write, mut clear } => {
            clear.clear.extend(clear_conditions.then(|| "constraints".to_owned()));
            update(session, id, fields, clear, write).await
        }
        Command::Suspend(args) => set_status(session, args, Suspended, "suspended").await,
        Command::Activate(args) => set_status(session, args, Active, "active").await,
        Command::Close(args) => set_status(session, args, Closed, "closed").await,
        Command::Delete(StatusArgs { id, .. }) => anyhow::bail!(
            "tenants are closed, not deleted: run `ctl tenant close {id}`, then `ctl tenant purge {id}` to delete its data"
        ),
        Command::Purge(args) => super::purge::run(session, args).await,
        Command::Templates => templates(session).await,
    }
}

async fn create(session: &Session, id: String, fields: TenantFields, write: WriteArgs) -> anyhow::Result<()> {
    let mut tenant = m::Tenant { id: id.clone(), name: id.clone(), ..Default::default() };
    if !fields.quota.is_empty() {
        // Quotas that are given change the tier's template; they do not replace it.
        let tiers = session.call_once(pb::ListTemplatesRequest {}).await?;
        let tier = fields.tier.map_or(tiers.default_tier(), Into::into);
        tenant.quotas = Some(quotas_of(&tiers, tier)?);
    }
    fields.set_completely(&mut tenant)?;
    let request = pb::CreateTenantRequest { options: write.options(), tenant: Some(tenant) };
    let result = session.send(request).await?.result;
    // The tenant exists, whether or not it can be read back.
    let created = get(session, id.clone()).await.ok().and_then(|record| record.tenant);
    let token_quota = created
        .as_ref()
        .filter(|tenant| tenant.count_tokens())
        .and_then(|tenant| tenant.quotas.as_ref()?.max_tokens_per_day);
    let quotas = created.map(|tenant| quotas::to_json(tenant.quotas.as_ref()));
    session.report_write(
        &format!("tenant {id} is created"),
        result,
        json!({"tenant": id, "quotas": quotas}),
    )?;
    if session.printer.is_table() {
        print_quotas(&id, quotas.as_ref(), token_quota);
    }
    Ok(())
}

fn quotas_of(tiers: &pb::ListTemplatesResponse, tier: m::TenantTier) -> anyhow::Result<m::ResourceQuotas> {
    let template = tiers.templates.iter().find(|template| template.tier() == tier);
    template.and_then(|template| template.quotas).context("the node's answer is incomplete")
}

fn print_quotas(id: &str, quotas: Option<&Value>, token_quota: Option<u64>) {
    let limited =
        quotas.and_then(Value::as_object).into_iter().flatten().filter(|(_, bound)| bound.is_number());
    let limited: Vec<String> = limited.map(|(name, bound)| format!("{name}={bound}")).collect();
    if limited.is_empty() {
        return;
    }
    eprintln!("its quotas: {}", limited.join(", "));
    eprintln!("`ctl tenant update {id} --quota NAME=NUMBER` changes one, and NAME=unlimited lifts it");
    if let Some(tokens) = token_quota {
        eprintln!(
            "max_tokens_per_day counts arguments, results and tool lists: about {} KB of text a day",
            tokens.div_ceil(250)
        );
    }
}

pub(super) async fn get(session: &Session, tenant: String) -> anyhow::Result<pb::TenantRecord> {
    let request = pb::GetTenantRequest { consistency: session.consistency(), tenant };
    session.call_once(request).await?.record.context("the node's answer is incomplete")
}

async fn update(
    session: &Session,
    id: String,
    fields: TenantFields,
    mut clear: ClearArgs,
    write: ConditionalArgs,
) -> anyhow::Result<()> {
    let present = get(session, id.clone()).await?;
    let stored = present.tenant.context("the node's answer is incomplete")?;
    let mut tenant = without_fields("tenant", &stored, &clear.clear).map_err(anyhow::Error::msg)?;
    let new_tier = fields.tier.map(m::TenantTier::from).filter(|tier| *tier != tenant.tier());
    if let Some(tier) = new_tier {
        let tiers = session.call_once(pb::ListTemplatesRequest {}).await?;
        let (old, new) = (quotas_of(&tiers, tenant.tier())?, quotas_of(&tiers, tier)?);
        quotas::change_tier(tenant.quotas.get_or_insert_default(), old, new);
    }
    fields.set_completely(&mut tenant)?;
    let quotas = new_tier.map(|_| quotas::to_json(tenant.quotas.as_ref()));
    // Options remove quotas and lists, but no conditions: the node adds the stored ones to those that are given.
    let record = |tenant| pb::Record { kind: Some(pb::record::Kind::Tenant(tenant)) };
    let removed = Mentions::default().keep_omitted(&mut record(tenant.clone()), &record(stored));
    clear.clear.extend(removed.into_iter().filter(|path| !path.starts_with("constraints")));
    let options = clear.added_to(write.options_or(present.revision));
    let request = pb::UpdateTenantRequest { options, tenant: Some(tenant) };
    let result = session.send(request).await?.result;
    session.report_write(&format!("tenant {id} is changed"), result, json!({"tenant": id}))?;
    if session.printer.is_table() {
        print_quotas(&id, quotas.as_ref(), None);
    }
    Ok(())
}

async fn set_status(
    session: &Session,
    args: StatusArgs,
    status: m::TenantStatus,
    name: &str,
) -> anyhow::Result<()> {
    let id = args.id;
    let options = args.write.options();
    let request = pb::SetTenantStatusRequest { options, tenant: id.clone(), status: status.into() };
    let result = session.send(request).await?.result;
    session.report_write(&format!("tenant {id} is {name}"), result, json!({"tenant": id, "status": name}))
}

async fn list(session: &Session) -> anyhow::Result<()> {
    let request = pb::ListTenantsRequest::default();
    let records: Vec<_> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("NAME", "name"),
        ("TIER", "tier"),
        ("STATUS", "status"),
        ("SEAL MODE", "seal_mode"),
        ("CREATED", "created_at"),
        ("NOT ENFORCED YET", "not_enforced_count"),
    ];
    session.printer.list(&columns, records)
}

async fn templates(session: &Session) -> anyhow::Result<()> {
    let answer = session.call_once(pb::ListTemplatesRequest {}).await?;
    let records = answer.templates.iter().map(|template| {
        json!({"tier": tier_name(template.tier()), "quotas": quotas::to_json(template.quotas.as_ref())})
    });
    session.printer.list(&[("TIER", "tier"), ("QUOTAS", "quotas")], records.collect())
}

fn tier_name(tier: m::TenantTier) -> &'static str {
    match tier {
        m::TenantTier::Unspecified => "unspecified",
        m::TenantTier::Starter => "starter",
        m::TenantTier::Professional => "professional",
        m::TenantTier::Enterprise => "enterprise",
        m::TenantTier::Unlimited => "unlimited",
    }
}

pub(crate) fn seal_mode_name(mode: m::SealMode) -> &'static str {
    match mode {
        m::SealMode::Unspecified => "unspecified",
        m::SealMode::Journaled => "journaled",
        m::SealMode::Sealed => "sealed",
        m::SealMode::BeforeDispatch => "before_dispatch",
        m::SealMode::Completion => "completion",
    }
}

fn isolation(mode: Option<&m::IsolationMode>) -> Value {
    use m::isolation_mode::Mode;
    match mode.and_then(|mode| mode.mode.as_ref()) {
        None => Value::Null,
        Some(Mode::Logical(logical)) => {
            json!({"mode": "logical", "namespace": logical.namespace, "database_schema": logical.database_schema})
        }
        Some(Mode::Hybrid(hybrid)) => json!({
            "mode": "hybrid", "dedicated_nodes": hybrid.dedicated_nodes, "shared_storage": hybrid.shared_storage,
        }),
        Some(Mode::Physical(physical)) => json!({
            "mode": "physical", "dedicated_cluster": physical.dedicated_cluster,
            "dedicated_database": physical.dedicated_database, "dedicated_network": physical.dedicated_network,
        }),
    }
}

pub(super) fn to_json(record: &pb::TenantRecord) -> Value {
    let Some(tenant) = &record.tenant else { return Value::Null };
    let status = match tenant.status() {
        m::TenantStatus::Unspecified => "unspecified",
        m::TenantStatus::Active => "active",
        m::TenantStatus::Suspended => "suspended",
        m::TenantStatus::Closed => "closed",
    };
    let tools = tenant.tool_seal_modes.keys().map(|tool| {
        let mode = tenant.tool_seal_modes.get(tool).and_then(|mode| m::SealMode::try_from(*mode).ok());
        (tool.clone(), json!(mode.map(seal_mode_name)))
    });
    let tools: serde_json::Map<String, Value> = tools.collect();
    let branding = tenant.branding.as_ref();
    json!({
        "id": tenant.id,
        "name": tenant.name,
        "tier": tier_name(tenant.tier()),
        "status": status,
        "purge": (!record.purge.is_empty()).then_some(&record.purge),
        "seal_mode": seal_mode_name(tenant.seal_mode()),
        "tool_seal_modes": tools,
        "isolation": isolation(tenant.isolation_mode.as_ref()),
        "quotas": quotas::to_json(tenant.quotas.as_ref()),
        "networks": tenant.network_config.as_ref().map(|network| network.ip_allowlist.clone()),
        "origins": tenant.network_config.as_ref().map(|network| network.allowed_origins.clone()),
        "data_region": tenant.data_region,
        "encryption_key_id": tenant.encryption_key_id,
        "custom_domain": tenant.custom_domain,
        "branding": branding.map(|b| json!({"display_name": b.display_name, "logo_url": b.logo_url})),
        "billing": tenant.billing_account.as_ref().map(|b| json!({"id": b.id, "contact": b.contact})),
        "cost_center": tenant.cost_center,
        "reporting_zone": tenant.reporting_zone.as_deref().unwrap_or("UTC"),
        "fiscal_year_start": tenant.fiscal_year_start.unwrap_or(1),
        "count_tokens": tenant.count_tokens.unwrap_or(false),
        "cost_tags": tenant.cost_tags.as_ref().map(|tags| {
            json!({"fixed": tags.fixed, "from_attributes": tags.attributes, "from_calls": tags.call_keys})
        }),
        "shared_upstreams": tenant.shared_upstreams.as_ref().map_or_else(|| json!("all"), |list| json!(list.items)),
        "conditions": conditions::to_json(tenant.constraints.as_ref()),
        "created_at": time_text(tenant.created_at_ms),
        "updated_at": time_text(tenant.updated_at_ms),
        "revision": record.revision,
        "storage_bytes": record.storage_bytes,
        "not_enforced": record.not_enforced,
        "not_enforced_count": record.not_enforced.len(),
    })
}
