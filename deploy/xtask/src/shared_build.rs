//! Checks that the tests reuse every crate that `cargo run` has compiled.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::run::Cmd;
use crate::suite::BUILD_ARGS;
use crate::workspace::{self, list, text_of};

/// One run of the compiler. Cargo reuses its output only if all of this is the same, also for its dependencies.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Unit {
    package: String,
    target: String,
    profile: Option<String>,
    features: BTreeSet<String>,
}

/// Returns one sentence for each package that would be compiled again.
pub fn broken_rules() -> Result<Vec<String>> {
    // This compiles the same as `cargo run`, which does not work with `--unit-graph`.
    not_reused(&["build", "--bins"])
}

fn not_reused(command: &[&str]) -> Result<Vec<String>> {
    let (first, tests) = (units(command)?, units(&BUILD_ARGS)?);
    let describe = |unit: &Unit| {
        let same =
            tests.iter().filter(|other| other.package == unit.package && other.profile == unit.profile);
        let features: BTreeSet<_> =
            same.flat_map(|other| other.features.difference(&unit.features)).collect();
        let package = unit.package.rsplit('#').next().unwrap_or_default();
        if features.is_empty() {
            return format!("`cargo run` and the tests compile {package} with different profiles");
        }
        format!("only tests enable {features:?} of {package}; add them to deploy/test-features/Cargo.toml")
    };
    let lines: BTreeSet<String> = first.difference(&tests).map(describe).collect();
    Ok(lines.into_iter().collect())
}

/// Returns what a cargo command would compile, without compiling anything.
pub fn unit_graph(command: &[&str]) -> Result<Value> {
    // The unit graph is unstable, but no other output shows how features and profiles are resolved.
    let graph = Cmd::new(workspace::cargo())
        .env("RUSTC_BOOTSTRAP", "1")
        .env("CARGO_UNSTABLE_FEATURE_UNIFICATION", "false")
        .args(command)
        .args(["--locked", "-Zunstable-options", "--unit-graph"])
        .read()?;
    serde_json::from_str(&graph).context("cargo's unit graph is not valid JSON")
}

fn units(command: &[&str]) -> Result<BTreeSet<Unit>> {
    let graph = unit_graph(command)?;
    let built = list(&graph, "units").filter(|unit| text_of(unit, "mode") == "build");
    let units: BTreeSet<Unit> = built
        .map(|unit| Unit {
            package: text_of(unit, "pkg_id"),
            target: unit.get("target").map(|target| text_of(target, "name")).unwrap_or_default(),
            profile: unit.get("profile").map(Value::to_string),
            features: list(unit, "features").filter_map(Value::as_str).map(str::to_owned).collect(),
        })
        .collect();
    ensure!(!units.is_empty(), "cargo's unit graph has an unknown format");
    Ok(units)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extended_quick_build_has_the_features_of_tests_and_the_product_alone_does_not() {
        assert_eq!(broken_rules().unwrap(), [""; 0]);
        let alone = not_reused(&["build", "--package", "only1mcp"]).unwrap().join("\n");
        assert!(alone.contains(r#"only tests enable {"test-util"} of tokio@"#), "{alone}");
    }

    #[test]
    fn benchmarks_use_the_crates_of_the_product_without_the_features_of_tests() {
        let product =
            units(&[&crate::bench::PRODUCT_BUILD[..], &["--profile", "profiling"]].concat()).unwrap();
        let driver =
            ["bench", "--package", "only1mcp-benchmarks", "--bench", "node", "--profile", "profiling"];
        let driver = units(&driver).unwrap();
        let rebuilt = product.difference(&driver).map(|unit| unit.target.as_str());
        // The binary itself.
        assert_eq!(Vec::from_iter(rebuilt), ["only1mcp"]);
        let mut tokio = product.iter().filter(|unit| unit.target == "tokio");
        assert_eq!(tokio.next().map(|unit| unit.features.contains("test-util")), Some(false));
    }
}
