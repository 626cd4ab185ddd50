//! Model aliases, and how the model name of a request is resolved.

use only1mcp_domain::decide::{CompiledPolicy, ModelTarget, UnresolvedModel};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::{
    EARLIER_MODEL_ALIAS_TARGETS_MAX, MODEL_ALIAS_TARGETS_MAX, RELEASE_36, release_35,
};
use only1mcp_domain::model::ModelApi::{self, Chat, Messages};
use only1mcp_domain::model::ModelPreset::{Anthropic, Ollama, OpenAi};
use only1mcp_domain::model::TargetRank;
use only1mcp_domain::model::{ModelAlias, Upstream};

use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::{at_level, put};
use crate::model_providers::model_provider;
use crate::policy_bounds::assert_refused;

fn alias(tenant: &str, id: &str, targets: &str) -> ModelAlias {
    let targets = targets.split_whitespace().map(Into::into).collect();
    ModelAlias {
        tenant: tenant_id(tenant),
        id: RecordId::new(id).unwrap(),
        description: String::new(),
        targets,
        weights: Default::default(),
        priorities: Default::default(),
    }
}

fn local() -> Upstream {
    model_provider("acme", "local", Ollama, &["gpt", "llama=llama3:8b", "oss=cloud/oss"])
}

fn with_providers() -> World {
    let mut world = at_level(release_35::MODELS);
    world.must(put(model_provider("system", "cloud", OpenAi, &["gpt"])));
    world.must(put(model_provider("acme", "other", Anthropic, &["sonnet"])));
    world.must(put(local()));
    world.must(put(upstream("acme", "files")));
    world.must(put(alias("acme", "smart", "other__sonnet gone__x files__x local__llama cloud__gpt")));
    world.must(put(alias("system", "smart", "cloud__gpt")));
    world.must(put(alias("system", "llama", "cloud__gpt")));
    world
}

fn resolve(world: &World, tenant: &str, api: ModelApi, name: &str) -> String {
    let items = |targets: Vec<ModelTarget>| Vec::from_iter(targets.into_iter().map(|one| one.item)).join(" ");
    match CompiledPolicy::build(&world.state).resolve_model(&world.state, &tenant_id(tenant), api, name) {
        Ok(targets) => items(targets),
        Err(UnresolvedModel::OtherApi(targets)) => format!("other API: {}", items(targets)),
        Err(UnresolvedModel::Unknown) => "unknown".to_owned(),
    }
}

fn listed(world: &World, tenant: &str) -> String {
    let models = CompiledPolicy::build(&world.state).listed_models(&world.state, &tenant_id(tenant));
    Vec::from_iter(models.into_iter().map(|one| one.name)).join(" ")
}

#[test]
fn aliases_are_validated() {
    assert_refused(&at_level(release_35::MODELS - 1), alias("acme", "a", "p__m"), "needs feature level 32");
    let world = at_level(release_35::MODELS);
    assert_refused(&world, alias("acme", "p__m", "q__m"), "reserved");
    for targets in ["", "m", "p/m", "p__", "P__m", "p__*", "p__tool.mcp", "p__m p__m"] {
        assert_refused(&world, alias("acme", "a", targets), "targets");
    }
    let of_size = |count| {
        put(ModelAlias {
            targets: (0..count).map(|n| format!("p__m{n}")).collect(),
            ..alias("acme", "a", "")
        })
    };
    assert_maximum(&world, EARLIER_MODEL_ALIAS_TARGETS_MAX, of_size);
    assert_maximum(&at_level(RELEASE_36), MODEL_ALIAS_TARGETS_MAX, of_size);
}

#[test]
fn weights_and_priorities_rank_the_targets() {
    let numbers =
        |entries: &[(&str, u32)]| entries.iter().map(|(name, n)| (format!("{name}__m"), *n)).collect();
    let pool = |weights: &[(&str, u32)], priorities: &[(&str, u32)]| ModelAlias {
        weights: numbers(weights),
        priorities: numbers(priorities),
        ..alias("acme", "pool", "a__m b__m c__m")
    };
    for (alias, expected) in [
        (pool(&[], &[]), [(1, 1), (2, 1), (3, 1)]),
        (pool(&[("a", 3), ("b", 2)], &[]), [(1, 3), (1, 2), (2, 1)]),
        (pool(&[("b", 3), ("c", 2)], &[]), [(1, 1), (2, 3), (2, 2)]),
        (pool(&[], &[("a", 5), ("c", 5)]), [(5, 1), (6, 1), (5, 1)]),
    ] {
        let ranks = TargetRank::of(&alias.targets, &alias.weights, &alias.priorities);
        assert_eq!(Vec::from_iter(ranks.iter().map(|rank| (rank.priority, rank.weight))), expected);
    }
    let world = at_level(RELEASE_36);
    assert_refused(&at_level(RELEASE_36 - 1), pool(&[("a", 1)], &[]), "needs feature level 36");
    assert_refused(&world, pool(&[("d", 1)], &[]), "not in targets");
    assert_refused(&world, pool(&[], &[("a", 0)]), "the lowest is 1");
}

#[test]
fn a_model_that_is_declared_later_takes_no_requests() {
    let mut world = at_level(RELEASE_36);
    for (tenant, id, models) in [
        ("acme", "older", &["other"][..]),
        ("system", "shared", &["big", "small-20260101"]),
        ("acme", "azure", &["big", "small"]),
        ("acme", "older", &["other", "big"]),
        ("system", "shared", &["big", "small-20260101", "small-20270101"]),
    ] {
        world.now_ms += 1_000;
        world.must(put(model_provider(tenant, id, OpenAi, models)));
    }
    assert_eq!(resolve(&world, "acme", Chat, "big"), "shared__big azure__big older__big");
    assert_eq!(resolve(&world, "acme", Chat, "small"), "shared__small-20270101 azure__small");
}

#[test]
fn names_resolve_in_order_within_one_api() {
    let world = with_providers();
    for (api, name, expected) in [
        (Chat, "smart", "local__llama cloud__gpt"),
        (Messages, "smart", "other__sonnet local__llama"),
        (Chat, "gpt@smart", "local__llama cloud__gpt"),
        (Chat, "gpt@no-alias", "unknown"),
        (Chat, "llama", "cloud__gpt"),
        (Chat, "cloud__gpt", "cloud__gpt"),
        (Chat, "cloud/gpt", "cloud__gpt"),
        (Chat, "local/llama3:8b", "local__llama"),
        (Chat, "llama3:8b", "local__llama"),
        (Chat, "cloud/oss", "local__oss"),
        (Chat, "gpt", "local__gpt cloud__gpt"),
        (Messages, "gpt", "local__gpt"),
        (Chat, "sonnet", "other API: other__sonnet"),
    ] {
        assert_eq!(resolve(&world, "acme", api, name), expected, "{api} {name}");
    }
    for name in ["", "GPT", "cloud/", "cloud__llama", "cloud__tool.mcp", "files__x", "*"] {
        assert_eq!(resolve(&world, "acme", Chat, name), "unknown", "{name}");
    }
    assert_eq!(
        listed(&world, "acme"),
        "llama smart local__gpt local__llama local__oss other__sonnet cloud__gpt"
    );
}

#[test]
fn an_undated_name_means_the_newest_snapshot_unless_it_is_declared() {
    let mut world = at_level(release_35::MODELS);
    let dated = ["haiku-4-5-20251001", "haiku-4-5-20260101", "opus-4-20250514", "opus-4-1-20250805"];
    world.must(put(model_provider("acme", "dated", Anthropic, &dated)));
    world.must(put(model_provider("acme", "chat", OpenAi, &["haiku-4-5"])));
    world.must(put(model_provider("acme", "exact", Anthropic, &["opus-4-1"])));
    for (name, expected) in [
        ("haiku-4-5", "dated__haiku-4-5-20260101"),
        ("haiku-4-5-latest", "dated__haiku-4-5-20260101"),
        ("dated/haiku-4-5", "dated__haiku-4-5-20260101"),
        ("opus-4-0", "dated__opus-4-20250514"),
        ("opus-4-1", "exact__opus-4-1"),
        ("haiku-4", "unknown"),
        ("haiku-4-5-20240101", "unknown"),
    ] {
        assert_eq!(resolve(&world, "acme", Messages, name), expected, "{name}");
    }
}

// INVARIANT: P7
#[test]
fn tenant_sees_only_its_own_and_the_selected_shared_models() {
    let mut hidden = with_providers();
    assert_eq!(listed(&hidden, "system"), "llama smart cloud__gpt");
    assert_eq!(resolve(&hidden, "system", Chat, "local__gpt"), "unknown");
    let mut shadowed = hidden.clone();
    shadowed.must(put(upstream("acme", "cloud")));
    hidden.state.tenants.get_mut(&tenant_id("acme")).unwrap().value.shared_upstreams = Some(Vec::new());
    for world in [hidden, shadowed] {
        let found = ["cloud__gpt", "gpt", "llama"].map(|name| resolve(&world, "acme", Chat, name));
        assert_eq!(found, ["unknown", "local__gpt", "local__llama"]);
        assert_eq!(listed(&world, "acme"), "smart local__gpt local__llama local__oss other__sonnet");
    }
}

#[test]
fn own_alias_without_a_declared_target_does_not_fall_through() {
    let mut world = with_providers();
    world.must(put(alias("acme", "gpt", "gone__gpt")));
    assert_eq!(resolve(&world, "acme", Chat, "gpt"), "unknown");
}

#[test]
fn disabled_targets_come_last_and_none_is_dropped() {
    let mut world = with_providers();
    for record in
        [Upstream { enabled: false, ..local() }, Upstream { disabled_tools: vec!["gpt".into()], ..local() }]
    {
        world.must(put(record));
        assert_eq!(resolve(&world, "acme", Chat, "gpt"), "cloud__gpt local__gpt");
    }
    for count in 1..=MODEL_ALIAS_TARGETS_MAX + 1 {
        world.must(put(model_provider("system", &format!("p{count}"), OpenAi, &["many"])));
        let found = resolve(&world, "acme", Chat, "many");
        assert_eq!(found.matches("__many").count(), count);
    }
}
