//! The providers, prices, callers and budget of the tight tenant's models.

use only1mcp_domain::command::{Command, RecordCommand, RecordWrite};
use only1mcp_domain::ids::{ApiKeyId, PriceId, RecordId, RoleId, TenantId, UpstreamId};
use only1mcp_domain::model::{
    AnyRecord, ApiKey, Budget, DeclaredModel, Glob, Grant, Measure, ModelAlias, ModelPreset, ModelProvider,
    PeriodKind, Permission, Role, SealMode, Transport, Upstream,
};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{Currency, Meter, PriceEntry, PriceLine, PriceSubject};
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;

use crate::agent::{Built, changes};
use crate::fixtures;

pub const ALIAS: &str = "smart";
pub const PRIMARY: &str = "primary";
pub const BACKUP: &str = "backup";
pub const OUTPUT_TOKENS_MAX: u64 = 3_000;
pub const CODER: &str = "coder";
/// Loses its access while all nodes are connected.
pub const LEAVER: &str = "leaver";
/// Loses its access while a node is cut off.
pub const VISITOR: &str = "visitor";
pub const PRINCIPALS: [&str; 3] = [LEAVER, VISITOR, CODER];

/// Returns the prices of uncached input, cached input and output. Units: USD for a million tokens.
pub fn rates(provider: &str) -> [u64; 3] {
    if provider == PRIMARY { [2, 1, 10] } else { [4, 2, 20] }
}

pub fn key_id(principal: &str) -> ApiKeyId {
    let mut id = [0; 8];
    id.iter_mut().zip(principal.bytes()).for_each(|(byte, of_name)| *byte = of_name);
    secret::key_id(id)
}

pub fn key_text(principal: &str) -> String {
    secret::format_key(&key_id(principal), &[4; 32])
}

pub fn commands(mode: SealMode, limit: i128) -> Built<Vec<Command>> {
    let id = TenantId::new(fixtures::TIGHT)?;
    let tenant = Box::new(fixtures::without_quotas(fixtures::tenant(&id, mode)));
    let total = fixtures::budget(&id, fixtures::COST_TOTAL, limit, PeriodKind::Total)?;
    let role = Role {
        tenant: id.clone(),
        id: RoleId::new("model-user")?,
        name: "Model user".to_owned(),
        description: String::new(),
        permissions: vec![Permission::ModelUse(Glob::new("*")?)],
        inherits_from: Vec::new(),
        constraints: Default::default(),
        created_at: total.created_at,
        created_by: "sim".to_owned(),
    };
    let budget = Box::new(Budget { measure: Measure::Cost, ..total });
    let mut records = vec![
        RecordCommand::UpdateTenant { tenant, if_revision: None },
        RecordCommand::PutBudget { budget, if_revision: None },
        RecordCommand::PutRole { role: role.clone(), if_revision: None },
    ];
    for name in [PRIMARY, BACKUP] {
        records.push(RecordCommand::PutPrice { price: Box::new(price(&id, name)?), if_revision: None });
        records
            .push(RecordCommand::PutUpstream { upstream: Box::new(provider(&id, name)?), if_revision: None });
    }
    for name in PRINCIPALS {
        let text = key_text(name);
        let (key, text) = secret::parse_key(&text).ok_or("a key is not valid")?;
        let mac = secret::mac(&fixtures::KEY_HASH_KEY, text);
        records.extend([
            RecordCommand::CreatePrincipal(fixtures::principal(&id, name)?),
            RecordCommand::CreateApiKey(ApiKey { id: key, mac, ..fixtures::key(&id, name)? }),
            RecordCommand::CreateGrant(Grant { role: role.id.clone(), ..fixtures::grant(&id, name, name)? }),
        ]);
    }
    let targets = [PRIMARY, BACKUP].map(item).to_vec();
    let alias = ModelAlias {
        tenant: id,
        id: RecordId::new(ALIAS)?,
        description: String::new(),
        targets,
        weights: Default::default(),
        priorities: Default::default(),
    };
    let alias = RecordWrite::Put { record: Box::new(AnyRecord::ModelAlias(alias)), if_revision: None };
    Ok(records.into_iter().map(Command::Record).chain([changes([alias])]).collect())
}

pub fn item(provider: &str) -> String {
    format!("{provider}__large")
}

fn provider(tenant: &TenantId, name: &str) -> Built<Upstream> {
    let models = vec![DeclaredModel {
        name: "large".to_owned(),
        price_provider: name.to_owned(),
        price_model: "large".to_owned(),
        context_tokens_max: 100_000,
        output_tokens_max: OUTPUT_TOKENS_MAX,
        ..DeclaredModel::default()
    }];
    let mut upstream = Upstream {
        id: UpstreamId::new(name)?,
        transport: Transport::Http { url: format!("https://{name}.invalid/v1") },
        concurrency_max: 64,
        call_timeout_ms: 120_000,
        ..fixtures::upstream(tenant)?
    };
    upstream.handling.models =
        Some(Box::new(ModelProvider { preset: ModelPreset::Vllm, models, ..ModelProvider::default() }));
    Ok(upstream)
}

fn price(tenant: &TenantId, name: &str) -> Built<PriceEntry> {
    let mut lines = Vec::new();
    for (meter, usd) in [Meter::UncachedInput, Meter::CacheRead, Meter::Output].into_iter().zip(rates(name)) {
        let price = Exact::parse(&usd.to_string()).map_err(|error| error.to_string())?;
        lines.push(PriceLine { meter, tier_from: 0, unit: 1_000_000, price });
    }
    Ok(PriceEntry {
        id: PriceId::new(name)?,
        tenant: tenant.clone(),
        subject: PriceSubject::Model { provider: name.to_owned(), model: "large".to_owned() },
        currency: Currency::USD,
        valid_from: TimestampMs(0),
        version: 0,
        lines,
        free: Vec::new(),
        variants: Vec::new(),
        token_limits: Default::default(),
        imported: false,
        validity: Default::default(),
    })
}
