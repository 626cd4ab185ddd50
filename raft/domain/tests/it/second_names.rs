//! Another name for a model, or a tenant's upstream with a shared one's id, escapes no rule and takes nobody's calls.

use only1mcp_domain::command::Command;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::endings::assert_closed_from;
use crate::escalation::*;
use crate::logins::put;
use crate::model_providers::model_provider;

pub fn declare(models: &[&str]) -> Command {
    put(model_provider("acme", "llm", ModelPreset::Azure, models))
}

/// `lena` manages upstreams and uses all models, but nobody may use `large`.
fn world(level: u32) -> World {
    let mut world = company(level);
    world.must(put_role("acme", "lead", &["ServerCreate", "ServerModify", "ModelUse(*)"], &[]));
    world.must(declare(&["large", "small"]));
    world.must(deny("acme", "no-large", "llm__large", DenySubject::Everyone));
    world
}

#[test]
fn only_an_administrator_gives_a_model_a_name_that_rules_do_not_know() {
    let before = world(RELEASE_36 - 1);
    for models in [
        &["large", "small", "big=large"][..],
        &["small", "big=large"],
        &["large", "small=large"],
        &["large", "small", "large-2026-05-14"],
        &["large", "small", "big=large-latest"],
    ] {
        let mut world = world(FEATURE_LEVEL_MAX);
        refused(&world, &by("lena"), declare(models), "rules match names");
        allowed(&mut world, &by("ann"), declare(models));
    }
    assert_closed_from(RELEASE_36, &before, |world| {
        world.submit(&by("lena"), declare(&["large", "small", "big=large"])).outcome.is_ok()
    });
}

#[test]
fn new_models_and_snapshots_that_no_rule_covers_are_free_to_declare() {
    let mut world = world(FEATURE_LEVEL_MAX);
    allowed(&mut world, &by("lena"), declare(&["large", "small", "medium=prod-7", "small-20260514"]));
}

#[test]
fn taking_the_id_of_a_shared_upstream_needs_the_right_to_redirect_it() {
    let mut world = company(RELEASE_36 - 1);
    world.must(put_role("acme", "lead", &["ServerCreate"], &[]));
    world.must(put(upstream("system", "wiki")));
    assert_closed_from(RELEASE_36, &world, |world| {
        allowed(world, &by("lena"), put(upstream("acme", "notes")));
        allowed(&mut world.clone(), &by("ann"), put(upstream("acme", "wiki")));
        world.submit(&by("lena"), put(upstream("acme", "wiki"))).outcome.is_ok()
    });
}

#[test]
fn new_provider_takes_the_name_of_another_ones_model_only_with_the_right_to_redirect_it() {
    for owner in ["acme", "system"] {
        let mut world = company(FEATURE_LEVEL_MAX);
        world.must(put_role("acme", "lead", &["ServerCreate"], &[]));
        world.must(put(model_provider(owner, "llm", ModelPreset::Azure, &["large-20260514"])));
        let lab = |model| put(model_provider("acme", "lab", ModelPreset::Azure, &[model]));
        for model in ["large", "large-20260514", "mine=large"] {
            refused(&world, &by("lena"), lab(model), "another provider has the model");
            allowed(&mut world.clone(), &by("ann"), lab(model));
        }
        allowed(&mut world, &by("lena"), lab("small"));
    }
}
