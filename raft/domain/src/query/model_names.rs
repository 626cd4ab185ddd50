//! Finds new names under which a model would escape rules or take another's calls, because both go by names.

use crate::decide::upstream_in;
use crate::lookup::of_tenant;
use crate::model::{DeclaredModel, Glob, Upstream};
use crate::state::State;

/// Describes each such name that `new` adds to `old`.
pub fn second_names(state: &State, old: &Upstream, new: &Upstream) -> Vec<String> {
    let [before, after] =
        [old, new].map(|one| one.model_provider().map(|provider| &*provider.models).unwrap_or_default());
    let item = |name: &str| format!("{}__{name}", new.id);
    let is_added = |model: &&DeclaredModel| {
        old.declared_model(&model.name).is_none_or(|was| was.provider_id() != model.provider_id())
    };
    let describe = |model: &DeclaredModel| {
        let (name, id) = (item(&model.name), model.provider_id());
        let others = || before.iter().chain(after).filter(|other| other.name != model.name);
        if let Some(twin) = others().find(|other| other.provider_id() == id) {
            return Some(format!("{name} is a second name for {}", item(&twin.name)));
        }
        let snapshots = others().filter(|other| undated(other.provider_id()) == undated(id));
        let names: Vec<String> = snapshots.map(|other| item(&other.name)).chain([item(id)]).collect();
        // The model that a rule names may have been removed, to return under this name.
        let is_left_over = |rule: &Glob| {
            model.name != id
                && rule.named_upstream() == Some(new.id.as_str())
                && !after.iter().any(|declared| rule.matches(&item(&declared.name)))
                && !rule.as_str().contains("__tool.")
        };
        let mut escaped = patterns(state, new).filter(|rule| !rule.matches(&name));
        let rule = escaped.find(|rule| names.iter().any(|name| rule.matches(name)) || is_left_over(rule))?;
        Some(format!("{name} may be a model that a rule or budget covers as {}", rule.as_str()))
    };
    after.iter().filter(is_added).filter_map(describe).collect()
}

/// Returns a model of another provider whose calls could go to `new`, because clients name it without its provider.
pub fn shared_name(state: &State, new: &Upstream) -> Option<String> {
    fn names(model: &DeclaredModel) -> [&str; 2] {
        [undated(&model.name), undated(model.provider_id())]
    }
    let own: Vec<&str> = new.model_provider()?.models.iter().flat_map(names).collect();
    let all = state.upstreams.values().map(|record| &record.value);
    let mut visible = all.filter(|other| {
        new.tenant.is_system()
            || upstream_in(state, &new.tenant, &other.id).is_some_and(|one| one.tenant == other.tenant)
    });
    visible.find_map(|other| {
        let mut models = other.model_provider()?.models.iter();
        let model = models.find(|model| names(model).iter().any(|name| own.contains(name)))?;
        Some(model.name.clone())
    })
}

/// The patterns of the rules and budgets in every tenant that can use the provider.
fn patterns<'s>(state: &'s State, provider: &'s Upstream) -> impl Iterator<Item = &'s Glob> {
    let users = state.tenants.keys().filter(|id| **id == provider.tenant || provider.tenant.is_system());
    users.flat_map(move |tenant| {
        let plain = &state.plain;
        let denies = of_tenant(&state.denies, tenant).map(|rule| &rule.tools);
        denies
            .chain(of_tenant(&state.restrictions, tenant).map(|rule| &rule.tools))
            .chain(of_tenant(&state.budgets, tenant).filter_map(|budget| budget.scope.tools.as_ref()))
            .chain(of_tenant(&plain.inspection_rules, tenant).map(|rule| &rule.tools))
            .chain(of_tenant(&plain.masks, tenant).map(|rule| &rule.tools))
            .chain(of_tenant(&plain.recording_rules, tenant).map(|rule| &rule.tools))
            .chain(of_tenant(&plain.tool_labels, tenant).flat_map(|label| &label.tools))
            .chain(of_tenant(&plain.data_declarations, tenant).flat_map(|data| &data.tools))
    })
}

/// Removes `-latest`, `-20250514` or `-2025-05-14` from a model's id.
fn undated(id: &str) -> &str {
    let is_date =
        |rest: &str| rest.len() >= 6 && rest.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
    let dated = id.split_once("-20").filter(|(_, rest)| is_date(rest));
    dated.map_or(id.trim_end_matches("-latest"), |(name, _)| name)
}
