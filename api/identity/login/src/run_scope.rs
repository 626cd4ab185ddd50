//! Reads the `scope` of a token exchange: `tools:PATTERN` and `models:PATTERN`, separated by spaces.

use std::collections::BTreeSet;

use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{Glob, ModelApi, RunScope};

use crate::port::PolicyView;

/// Matches no item, because the name of each has its upstream's.
const NONE: &str = "none";

pub(crate) fn parse(view: &PolicyView, tenant: &TenantId, text: &str) -> Result<RunScope, String> {
    let (mut tools, mut models) = (BTreeSet::new(), BTreeSet::new());
    for part in text.split_ascii_whitespace() {
        match part.split_once(':') {
            // Read as one pattern, `tools:a__*,models:none` would leave the models unlimited.
            Some((_, rest)) if [",", "tools:", "models:"].iter().any(|mark| rest.contains(mark)) => {
                return Err(format!("{part:?} has several patterns: separate them with spaces"));
            }
            Some(("tools", pattern))
                if pattern == NONE || pattern.contains("__") || pattern.contains('*') =>
            {
                let upstream = pattern.split_once("__").and_then(|(name, _)| UpstreamId::new(name).ok());
                if let Some(id) = upstream.filter(|id| view.policy.upstream(tenant, id).is_none()) {
                    return Err(format!("{pattern:?} matches no tool: there is no upstream {id}"));
                }
                tools.insert(pattern.to_owned());
            }
            Some(("tools", name)) => {
                return Err(format!(
                    "{name:?} matches no tool: write UPSTREAM__TOOL, or {name}__* for a whole upstream"
                ));
            }
            Some(("models", pattern)) => models.extend(model_patterns(view, tenant, pattern)?),
            _ => return Err(format!("{part:?} is neither tools:PATTERN nor models:PATTERN")),
        }
    }
    let globs = |patterns: BTreeSet<String>| -> Result<Vec<Glob>, String> {
        patterns.iter().map(|one| Glob::new(one).map_err(|why| format!("{one:?}: {why}"))).collect()
    };
    Ok(RunScope { tools: globs(tools)?, models: globs(models)? })
}

/// Returns patterns for items. A name is resolved as in a request, so an alias stands for its current targets.
fn model_patterns(view: &PolicyView, tenant: &TenantId, text: &str) -> Result<Vec<String>, String> {
    if text == NONE || text == "*" {
        return Ok(vec![text.to_owned()]);
    }
    let found: Vec<String> = if text.contains('*') {
        let pattern = match (text.contains("__"), text.split_once('/')) {
            (true, _) => text.to_owned(),
            (false, Some((provider, name))) => format!("{provider}__{name}"),
            (false, None) => format!("*__{text}"),
        };
        let glob = Glob::new(&pattern).map_err(|why| format!("{text:?}: {why}"))?;
        let listed = view.policy.listed_models(&view.state, tenant);
        listed.iter().any(|model| glob.matches(&model.name)).then_some(pattern).into_iter().collect()
    } else {
        let apis = [ModelApi::Chat, ModelApi::Responses, ModelApi::Embeddings, ModelApi::Messages];
        let targets = apis
            .into_iter()
            .flat_map(|api| view.policy.resolve_model(&view.state, tenant, api, text).unwrap_or_default());
        targets.map(|target| target.item).collect()
    };
    if found.is_empty() {
        return Err(format!(
            "{text:?} matches no model: write PROVIDER/MODEL, PROVIDER/* or an alias, as /v1/models lists them"
        ));
    }
    Ok(found)
}
