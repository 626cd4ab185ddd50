//! Tests of the `release` and `dist` profiles, as cargo resolves them for each crate of the binary.

use std::collections::BTreeMap;

use serde_json::Value;

use super::compile::{PROFILE, WORKSPACE_CFLAGS};
use super::crates::PRODUCT;
use crate::shared_build::unit_graph;
use crate::workspace::{list, text_of};

/// The settings of the binary, and the names of the unoptimized crates that are linked into it.
fn resolve(profile: &str) -> (Value, Vec<String>) {
    let graph = unit_graph(&["build", "-p", PRODUCT, "--bins", "--profile", profile]).unwrap();
    let index = |value: &Value| usize::try_from(value.as_u64().unwrap()).unwrap();
    let root = index(&graph["roots"][0]);
    let (mut linked, mut pending) = (BTreeMap::new(), vec![root]);
    while let Some(at) = pending.pop() {
        let unit = &graph["units"][at];
        let runs_at_build_time =
            list(&unit["target"], "kind").any(|kind| kind == "proc-macro" || kind == "custom-build");
        if !runs_at_build_time && linked.insert(at, unit).is_none() {
            pending.extend(list(unit, "dependencies").map(|dependency| index(&dependency["index"])));
        }
    }
    assert!(linked.len() > 100, "only {} crates were found", linked.len());
    let unoptimized = linked.values().filter(|unit| unit["profile"]["opt_level"] != "2");
    let names = unoptimized.map(|unit| text_of(&unit["target"], "name")).collect();
    (graph["units"][root]["profile"].clone(), names)
}

fn is_stripped(binary: &Value) -> bool {
    binary["strip"]["resolved"]["Named"] == "symbols"
}

#[test]
fn release_is_stripped_and_fully_optimized() {
    let (binary, unoptimized) = resolve("release");
    assert!(is_stripped(&binary), "{binary}");
    assert_eq!(unoptimized, [""; 0]);
}

#[test]
fn extended_dist_is_stripped_and_fully_optimized_with_lto() {
    let (binary, unoptimized) = resolve(PROFILE);
    assert!(is_stripped(&binary), "{binary}");
    assert_eq!(binary["lto"], "thin");
    assert_eq!(unoptimized, [""; 0]);
}

#[test]
fn dist_keeps_the_c_flags_of_other_builds() {
    let config = include_str!("../../../../.cargo/config.toml");
    assert!(config.lines().any(|line| line == format!("CFLAGS = {WORKSPACE_CFLAGS:?}")), "{config}");
}
