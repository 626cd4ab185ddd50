//! Reads `tenant-provisioning.yaml`: templates of tenants, and the actions that make one.
//! Source: specification, "Tenant Provisioning Pipeline".

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};
use only1mcp_proto::model as m;
use only1mcp_proto::model::isolation_mode::Mode;
use rust_decimal::Decimal;
use serde::Deserialize;
use serde_norway::Value;

use super::command::Tier;
use super::isolation::Isolation;
use super::quotas;
use crate::parse;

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

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Template {
    tier: Tier,
    isolation: Isolation,
    #[serde(default)]
    quotas: BTreeMap<String, Value>,
}

pub(super) struct Action {
    pub(super) step: String,
    pub(super) name: String,
    pub(super) timeout_ms: Option<u64>,
    /// Its hook needs the tenant, and so cannot be undone.
    pub(super) afterwards: bool,
}

pub(super) struct Recipe {
    templates: BTreeMap<String, Template>,
    pub(super) actions: Vec<Action>,
}

impl Recipe {
    /// Reads the file, or else the built-in one.
    pub(super) fn load(file: Option<&Path>) -> anyhow::Result<Self> {
        let Some(file) = file else { return Self::parse(BUILT_IN) };
        let text = only1mcp_text::read(file).map_err(|why| anyhow!("{why} (PROVISIONING_FILE)"))?;
        Self::parse(&text).map_err(|why| anyhow!("{}: {why:#} (PROVISIONING_FILE)", file.display()))
    }

    fn parse(text: &str) -> anyhow::Result<Self> {
        // Only this way of reading refuses a template or a quota that stands twice.
        only1mcp_text::from_yaml_or_json::<Value>(text).map_err(anyhow::Error::msg)?;
        let Sections { templates, automation } =
            only1mcp_text::from_yaml_or_json::<File>(text).map_err(anyhow::Error::msg)?.provisioning;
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
            ensure!(seen.insert(name), "the action {name} stands twice");
        }
        Ok(Self { templates, actions })
    }

    pub(super) fn template(&self, name: &str) -> anyhow::Result<&Template> {
        self.templates.get(name).with_context(|| {
            let known: Vec<&str> = self.templates.keys().map(String::as_str).collect();
            format!("there is no template {name:?}, only {} (PROVISIONING_FILE)", known.join(", "))
        })
    }
}

impl Template {
    pub(super) fn tier(&self) -> m::TenantTier {
        self.tier.into()
    }

    pub(super) fn isolation(&self, id: &str) -> Mode {
        self.isolation.without_place(id)
    }

    /// Changes the quotas that the template names.
    pub(super) fn set_quotas(&self, all: &mut m::ResourceQuotas) -> anyhow::Result<()> {
        for (name, value) in &self.quotas {
            let text = match value {
                Value::String(text) => text.clone(),
                other => serde_norway::to_string(other)?.trim().to_owned(),
            };
            let set = match UNITS.iter().find(|(theirs, ..)| theirs == name) {
                Some((_, built_in_executor, factor)) => {
                    quotas::set(all, built_in_executor, &scaled(&text, *factor).unwrap_or(text))
                }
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
        other => serde_norway::from_value(other)?,
    };
    check_name(&action)?;
    let timeout_ms =
        timeout.as_deref().map(timeout_ms).transpose().map_err(|why| anyhow!("{action}: {why}"))?;
    Ok(Action { step: step.to_owned(), name: action, timeout_ms, afterwards })
}

pub(super) fn timeout_ms(text: &str) -> Result<u64, String> {
    let ms = parse::duration(text)?;
    if (1..=TIMEOUT_MS_MAX).contains(&ms) {
        Ok(ms)
    } else {
        Err(format!("{text:?} is not between 1ms and 1h"))
    }
}

/// An action's name becomes a file name, so it must not escape the hooks directory.
pub(super) fn check_name(name: &str) -> anyhow::Result<()> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    ensure!(
        is_plain && (1..=NAME_BYTES_MAX).contains(&name.len()),
        "{name:?} is no name: use up to {NAME_BYTES_MAX} letters, digits, `_` and `-`"
    );
    Ok(())
}
