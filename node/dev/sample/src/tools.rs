//! The company's upstreams, their tools, and what they cost.

use std::collections::BTreeSet;

use anyhow::Result;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{MeteringId, PriceId, TenantId, UpstreamId};
use only1mcp_domain::model::Glob;
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{
    Amounts, Currency, Meter, Metering, PriceEntry, PriceLine, PriceSubject, UsageSource,
};
use only1mcp_domain::time::TimestampMs;

use crate::defaults;

const MILLION: u64 = 1_000_000;
/// The meters of models, and where a response reports each.
const TOKEN_METERS: [(Meter, &str); 3] = [
    (Meter::UncachedInput, "/structuredContent/usage/input"),
    (Meter::CacheRead, "/structuredContent/usage/cached"),
    (Meter::Output, "/structuredContent/usage/output"),
];
/// The declared maximum of each kind of token in one call.
const TOKENS_MAX: u64 = 200_000;

pub struct Tool {
    /// The exposed name.
    pub name: &'static str,
    pub description: &'static str,
    /// The role that allows it.
    pub role: &'static str,
    /// How often it is called, relative to the others.
    pub weight: u32,
    pub billing: Billing,
}

pub enum Billing {
    /// Units: micro-USD.
    PerCall(u64),
    Tokens(Model),
}

pub struct Model {
    provider: &'static str,
    name: &'static str,
    /// The input tokens of an average call.
    pub input_tokens: u64,
    /// In the order of [`TOKEN_METERS`]; `None`: unpriced. Units: micro-USD per million tokens.
    prices: Option<[u64; 3]>,
}

const fn per_call(
    name: &'static str,
    description: &'static str,
    role: &'static str,
    weight: u32,
    micro_usd: u64,
) -> Tool {
    Tool { name, description, role, weight, billing: Billing::PerCall(micro_usd) }
}

const fn by_tokens(
    name: &'static str,
    description: &'static str,
    role: &'static str,
    weight: u32,
    model: Model,
) -> Tool {
    Tool { name, description, role, weight, billing: Billing::Tokens(model) }
}

const fn model(
    provider: &'static str,
    name: &'static str,
    input_tokens: u64,
    prices: Option<[u64; 3]>,
) -> Model {
    Model { provider, name, input_tokens, prices }
}

const LARGE: Model = model("sample-ai", "sample-large", 30_000, Some([15_000_000, 1_500_000, 75_000_000]));
const MEDIUM: Model = model("sample-ai", "sample-medium", 24_000, Some([3_000_000, 300_000, 15_000_000]));
const SMALL: Model = model("sample-ai", "sample-small", 12_000, Some([800_000, 80_000, 4_000_000]));
const CODER: Model = model("sample-labs", "sample-coder", 45_000, Some([5_000_000, 500_000, 25_000_000]));
const PREVIEW: Model = model("sample-labs", "sample-preview", 8_000, None);

/// The tool that the spike consists of.
pub const SPIKE_TOOL: &str = "assistant__research";
/// The tool with health data.
pub const CLAIMS_TOOL: &str = "benefits__find_claim";

pub static TOOLS: [Tool; 17] = [
    by_tokens(SPIKE_TOOL, "Researches a question in depth", "employee", 9, LARGE),
    by_tokens("assistant__draft", "Drafts a document or an email", "employee", 16, MEDIUM),
    by_tokens("assistant__summarize", "Summarizes a long text", "employee", 18, SMALL),
    by_tokens("assistant__translate", "Translates a text", "employee", 1, PREVIEW),
    per_call("search__web", "Searches the web", "employee", 14, 10_000),
    per_call("wiki__search", "Searches the company wiki", "employee", 12, 2_000),
    per_call("wiki__read_page", "Reads a page of the wiki", "employee", 8, 500),
    per_call("tickets__search", "Finds support tickets", "employee", 7, 2_000),
    per_call("tickets__create", "Opens a support ticket", "employee", 3, 5_000),
    by_tokens("code__review", "Reviews a code change", "engineer", 18, CODER),
    per_call("code__search", "Searches all repositories", "engineer", 24, 4_000),
    per_call("warehouse__query", "Runs a query in the data warehouse", "analyst", 30, 120_000),
    per_call("warehouse__export", "Exports a table of the data warehouse", "analyst", 3, 750_000),
    per_call("crm__find_account", "Finds a customer account", "account-manager", 25, 15_000),
    per_call("crm__enrich_contact", "Adds company details to a contact", "account-manager", 10, 250_000),
    per_call(CLAIMS_TOOL, "Finds a claim of the company's health plan", "analyst", 0, 5_000),
    per_call("deploy__roll_back", "Rolls a service back to an earlier version", "release-manager", 0, 50_000),
];

impl Tool {
    /// Returns a plausible size of its definition.
    pub fn definition_tokens(&self) -> u64 {
        60 + 4 * self.description.len() as u64
    }

    pub fn upstream(&self) -> &'static str {
        self.name.split_once("__").map_or(self.name, |(upstream, _)| upstream)
    }

    /// Returns the name without the upstream's prefix.
    pub fn short_name(&self) -> &'static str {
        self.name.split_once("__").map_or(self.name, |(_, name)| name)
    }

    /// Returns what a call costs, to size budgets with. Units: micro-USD.
    pub fn estimate(&self, used: &Amounts) -> u64 {
        let units = |meter: Meter| used.get(meter).unwrap_or(0);
        match &self.billing {
            Billing::PerCall(price) => price * units(Meter::Call),
            Billing::Tokens(model) => {
                let lines = TOKEN_METERS.iter().zip(model.prices.unwrap_or_default());
                lines.map(|((meter, _), price)| units(*meter) * price / MILLION).sum()
            }
        }
    }
}

/// Returns the commands that create the upstreams, which are served below `url`, and the prices and meterings.
pub fn records(tenant: &TenantId, url: &str, now: TimestampMs) -> Result<Vec<Command>> {
    let mut commands = Vec::new();
    for upstream in TOOLS.iter().map(Tool::upstream).collect::<BTreeSet<_>>() {
        commands.push(defaults::upstream(
            tenant,
            &UpstreamId::new(upstream)?,
            &format!("{url}/{upstream}"),
            now,
        ));
    }
    for tool in &TOOLS {
        let (id, tools) = (tool.name.replace("__", "-").replace('_', "-"), Glob::new(tool.name)?);
        match &tool.billing {
            Billing::PerCall(micro_usd) => {
                let lines = vec![line(Meter::Call, 1, *micro_usd)?];
                commands.push(price(tenant, &id, PriceSubject::Tool(tools), lines)?);
            }
            Billing::Tokens(model) => {
                commands.push(metering(tenant, &id, tools, model)?);
                let Some(prices) = model.prices else { continue };
                let lines =
                    TOKEN_METERS.iter().zip(prices).map(|((meter, _), price)| line(*meter, MILLION, price));
                let subject =
                    PriceSubject::Model { provider: model.provider.to_owned(), model: model.name.to_owned() };
                commands.push(price(tenant, model.name, subject, lines.collect::<Result<_>>()?)?);
            }
        }
    }
    Ok(commands)
}

fn line(meter: Meter, unit: u64, micro_usd: u64) -> Result<PriceLine> {
    let price = Exact::parse(&format!("{}.{:06}", micro_usd / MILLION, micro_usd % MILLION))?;
    Ok(PriceLine { meter, tier_from: 0, unit, price })
}

fn price(tenant: &TenantId, id: &str, subject: PriceSubject, lines: Vec<PriceLine>) -> Result<Command> {
    let price = Box::new(PriceEntry {
        id: PriceId::new(id)?,
        tenant: tenant.clone(),
        subject,
        currency: Currency::USD,
        valid_from: TimestampMs(0),
        version: 0,
        lines,
        free: Vec::new(),
        variants: Vec::new(),
        token_limits: Default::default(),
        imported: false,
        validity: Default::default(),
    });
    Ok(Command::Record(RecordCommand::PutPrice { price, if_revision: None }))
}

fn metering(tenant: &TenantId, id: &str, tools: Glob, model: &Model) -> Result<Command> {
    let metering = Box::new(Metering {
        id: MeteringId::new(id)?,
        tenant: tenant.clone(),
        tools,
        provider: model.provider.to_owned(),
        model: model.name.to_owned(),
        other_models: Vec::new(),
        model_pointer: None,
        total_pointer: None,
        usage: TOKEN_METERS
            .map(|(meter, pointer)| (meter, UsageSource::Pointer(pointer.to_owned())))
            .to_vec(),
        bounds: TOKEN_METERS.iter().fold(Amounts::default(), |all, (meter, _)| all.with(*meter, TOKENS_MAX)),
        tags: Default::default(),
    });
    Ok(Command::Record(RecordCommand::PutMetering { metering, if_revision: None }))
}
