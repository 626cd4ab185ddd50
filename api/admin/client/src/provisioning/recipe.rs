//! Reads `tenant-provisioning.yaml`: templates of tenants, and the actions that make one.
//! Source: specification, "Tenant Provisioning Pipeline".

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, anyhow, ensure};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_proto::model::isolation_mode::Mode;
use rust_decimal::Decimal;
use serde::Deserialize;
use serde_json::Value;

use super::isolation::Isolation;
use super::quotas;

const BUILT_IN: &str = include_str!("../../tenant-provisioning.yaml");
/// So many names of this length fit into the journal.
const ACTIONS_MAX: usize = 24;
const NAME_BYTES_MAX: usize = 32;
const TIMEOUT_MS_MAX: u64 = 3_600_000;
/// Quotas in the file's units: their names here, and how many of our units are one of theirs.
const UNITS: [(&str, &str, u32); 3] = [
    ("cpu_cores", "cpu_millicores", 1000),
    ("memory_gb", "memory_mib", 1024),
    ("storage_gb", "storage_mib", 1024),
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    provisioning: Sections,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Sections {
    templates: BTreeMap<String, Template>,
    automation: Vec<Step>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Step {
    step: String,
    actions: Vec<Value>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
struct LongAction {
    action: String,
    timeout: Option<String>,
    #[serde(default)]
    afterwards: bool,
}

#[derive(Deserialize, Clone, Copy)]
#[serde(rename_all = "snake_case")]
enum Tier {
    Starter,
    Professional,
    Enterprise,
    Unlimited,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Template {
    tier: Tier,
    pub isolation: Isolation,
    #[serde(default)]
    quotas: BTreeMap<String, Value>,
}

pub struct Action {
    pub step: String,
    pub name: String,
    pub timeout_ms: Option<u64>,
    /// Its hook needs the tenant, and so cannot be undone.
    pub afterwards: bool,
}

pub struct Recipe {
    pub templates: BTreeMap<String, Template>,
    pub actions: Vec<Action>,
}

impl Recipe {
    /// Returns the templates and steps that the product comes with.
    pub fn built_in() -> anyhow::Result<Self> {
        Self::parse(BUILT_IN)
    }

    pub fn parse(text: &str) -> anyhow::Result<Self> {
        let Sections { templates, automation } =
            only1mcp_yaml::from_str::<File>(text).map_err(anyhow::Error::msg)?.provisioning;
        for (name, template) in &templates {
            check_name(name)?;
            template
                .set_quotas(&mut m::ResourceQuotas::default())
                .with_context(|| format!("template {name}"))?;
        }
        let mut actions = Vec::new();
        for Step { step, actions: written } in automation {
            check_name(&step)?;
            for one in written {
                actions.push(action(&step, one).with_context(|| format!("step {step}"))?);
            }
        }
        ensure!(actions.len() <= ACTIONS_MAX, "has more than {ACTIONS_MAX} actions: let one hook do several");
        let mut seen = BTreeSet::new();
        for Action { name, .. } in &actions {
            ensure!(seen.insert(name), "the action {name} is listed twice");
        }
        Ok(Self { templates, actions })
    }

    pub fn template(&self, name: &str) -> anyhow::Result<&Template> {
        self.templates.get(name).with_context(|| {
            let known: Vec<&str> = self.templates.keys().map(String::as_str).collect();
            format!("there is no template {name:?}, only {} (PROVISIONING_FILE)", known.join(", "))
        })
    }
}

impl Template {
    pub fn tier(&self) -> m::TenantTier {
        match self.tier {
            Tier::Starter => m::TenantTier::Starter,
            Tier::Professional => m::TenantTier::Professional,
            Tier::Enterprise => m::TenantTier::Enterprise,
            Tier::Unlimited => m::TenantTier::Unlimited,
        }
    }

    pub fn isolation(&self, id: &str) -> Mode {
        self.isolation.without_place(id)
    }

    /// Returns a new tenant with this template's tier, isolation and quotas. `tiers` has the default quotas.
    pub fn new_tenant(&self, id: &str, tiers: &pb::ListTemplatesResponse) -> anyhow::Result<m::Tenant> {
        let of_tier = tiers.templates.iter().find(|one| one.tier() == self.tier()).and_then(|one| one.quotas);
        let mut quotas = of_tier.context("the node's answer is incomplete")?;
        self.set_quotas(&mut quotas)?;
        Ok(m::Tenant {
            id: id.to_owned(),
            name: id.to_owned(),
            tier: self.tier().into(),
            isolation_mode: Some(m::IsolationMode { mode: Some(self.isolation(id)) }),
            quotas: Some(quotas),
            ..Default::default()
        })
    }

    /// Changes the quotas that the template names.
    fn set_quotas(&self, all: &mut m::ResourceQuotas) -> anyhow::Result<()> {
        for (name, value) in &self.quotas {
            let text = match value {
                Value::String(text) => text.clone(),
                other => other.to_string(),
            };
            let set = match UNITS.iter().find(|(theirs, ..)| theirs == name) {
                Some((_, ours, factor)) => quotas::set(all, ours, &scaled(&text, *factor).unwrap_or(text)),
                None => quotas::set(all, name, &text),
            };
            set.with_context(|| format!("quota {name}"))?;
        }
        Ok(())
    }
}

/// Rounds up, so that a small amount does not become none.
fn scaled(text: &str, factor: u32) -> Option<String> {
    let amount = text.parse::<Decimal>().ok().filter(|amount| !amount.is_sign_negative())?;
    Some(amount.checked_mul(factor.into())?.ceil().normalize().to_string())
}

fn action(step: &str, written: Value) -> anyhow::Result<Action> {
    let LongAction { action, timeout, afterwards } = match written {
        Value::String(action) => LongAction { action, ..Default::default() },
        other => serde_json::from_value(other)?,
    };
    check_name(&action)?;
    let timeout_ms =
        timeout.as_deref().map(timeout_ms).transpose().map_err(|why| anyhow!("{action}: {why}"))?;
    Ok(Action { step: step.to_owned(), name: action, timeout_ms, afterwards })
}

pub fn timeout_ms(text: &str) -> Result<u64, String> {
    let ms = only1mcp_files::values::duration(text)?;
    if (1..=TIMEOUT_MS_MAX).contains(&ms) {
        Ok(ms)
    } else {
        Err(format!("{text:?} is not between 1ms and 1h"))
    }
}

/// An action's name becomes a file name, so it must not escape the hooks directory.
pub fn check_name(name: &str) -> anyhow::Result<()> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    ensure!(
        is_plain && (1..=NAME_BYTES_MAX).contains(&name.len()),
        "{name:?} is not a valid name: use up to {NAME_BYTES_MAX} letters, digits, `_` and `-`"
    );
    Ok(())
}
