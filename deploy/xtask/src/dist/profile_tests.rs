//! Tests of the `release` and `dist` profiles, as cargo resolves them for each crate of the binary.

use std::collections::BTreeMap;

use serde_json::Value;

use super::compile::{PROFILE, WORKSPACE_CFLAGS};
use super::crates::PRODUCT;
use crate::shared_build::unit_graph;
use crate::workspace::{list, text_of};

/// Every call runs through these crates and their dependencies.
const CALL_PATH: [&str; 4] =
    ["only1mcp_gateway", "only1mcp_models", "only1mcp_enforcer", "only1mcp_consensus"];

fn index(value: &Value) -> usize {
    usize::try_from(value.as_u64().unwrap()).unwrap()
}

/// Returns the optimization level of each crate that is linked into the units at `pending`, by name.
fn levels(graph: &Value, mut pending: Vec<usize>) -> Vec<(String, String)> {
    let mut linked = BTreeMap::new();
    while let Some(at) = pending.pop() {
        let unit = &graph["units"][at];
        let runs_at_build_time =
            list(&unit["target"], "kind").any(|kind| kind == "proc-macro" || kind == "custom-build");
        let level = (text_of(&unit["target"], "name"), text_of(&unit["profile"], "opt_level"));
        if !runs_at_build_time && linked.insert(at, level).is_none() {
            pending.extend(list(unit, "dependencies").map(|dependency| index(&dependency["index"])));
        }
    }
    assert!(linked.len() > 100, "only {} crates were found", linked.len());
    linked.into_values().collect()
}

/// Checks what both profiles have in common, and returns the settings of the binary.
fn check(profile: &str) -> Value {
    let graph = unit_graph(&["build", "-p", PRODUCT, "--bins", "--profile", profile]).unwrap();
    let root = index(&graph["roots"][0]);
    let binary = graph["units"][root]["profile"].clone();
    assert_eq!(binary["strip"]["resolved"]["Named"], "symbols");
    for (name, level) in levels(&graph, vec![root]) {
        assert!(["2", "s", "z"].contains(&&*level), "{name} has the level {level}");
    }
    let units = list(&graph, "units").enumerate();
    let call_path = units.filter(|(_, unit)| CALL_PATH.contains(&&*text_of(&unit["target"], "name")));
    let call_path: Vec<usize> = call_path.map(|(at, _)| at).collect();
    assert_eq!(call_path.len(), CALL_PATH.len());
    for (name, level) in levels(&graph, call_path) {
        // The AWS SDK only wraps and unwraps keys.
        assert!(level == "2" || name.starts_with("aws_"), "{name} has the level {level}");
    }
    binary
}

#[test]
fn release_is_stripped_and_optimizes_calls_for_speed() {
    check("release");
}

#[test]
fn extended_dist_is_stripped_and_optimizes_calls_for_speed_with_lto() {
    assert_eq!(check(PROFILE)["lto"], "thin");
}

#[test]
fn dist_keeps_the_c_flags_of_other_builds() {
    let config = include_str!("../../../../.cargo/config.toml");
    assert!(config.lines().any(|line| line == format!("CFLAGS = {WORKSPACE_CFLAGS:?}")), "{config}");
}
