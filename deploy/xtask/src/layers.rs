//! The layer rule: every crate declares its layer in its manifest, and depends on no higher one.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::workspace::{list, text_of};

/// Lowest first. `raft/DESIGN.md` says what belongs in each.
const LAYERS: [&str; 9] =
    ["platform", "model", "storage", "consensus", "support", "features", "entry", "node", "tools"];

#[derive(Clone, Copy)]
struct Layer {
    rank: usize,
    name: &'static str,
}

/// Returns one sentence for each violation in the output of `cargo metadata --no-deps`.
pub fn broken_rules(metadata: &Value) -> Vec<String> {
    let layers: BTreeMap<String, Layer> = list(metadata, "packages")
        .filter_map(|package| Some((text_of(package, "name"), declared_layer(package)?)))
        .collect();
    let mut broken = Vec::new();
    for package in list(metadata, "packages") {
        let name = text_of(package, "name");
        let Some(own) = layers.get(&name) else {
            broken.push(format!(
                "{name} declares no valid layer; set `layer` under [package.metadata.only1mcp] to one of {}",
                LAYERS.join(", ")
            ));
            continue;
        };
        // Tests may use a real component of a higher layer instead of a mock.
        for dependency in list(package, "dependencies").filter(|entry| text_of(entry, "kind") != "dev") {
            let dependency = text_of(dependency, "name");
            if let Some(higher) = layers.get(&dependency).filter(|layer| layer.rank > own.rank) {
                broken.push(format!(
                    "{name} (layer {}) depends on {dependency} (higher layer {}); move the shared code down, or \
                     define a trait that the higher layer implements",
                    own.name, higher.name
                ));
            }
        }
    }
    broken
}

fn declared_layer(package: &Value) -> Option<Layer> {
    let declared = package.pointer("/metadata/only1mcp/layer")?.as_str()?;
    LAYERS
        .into_iter()
        .enumerate()
        .map(|(rank, name)| Layer { rank, name })
        .find(|layer| layer.name == declared)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::workspace;

    /// Checks a real workspace in which `user` lists `used`, a crate of the layer `storage`, in the table `section`.
    fn check(layer: Option<&str>, section: &str) -> Vec<String> {
        let root = tempfile::tempdir().unwrap();
        let members = "[workspace]\nresolver = '3'\nmembers = ['user', 'used']";
        fs::write(root.path().join("Cargo.toml"), members).unwrap();
        let dependency = format!("[{section}]\nalias = {{ package = 'used', path = '../used' }}");
        for (name, layer, rest) in [("user", layer, dependency.as_str()), ("used", Some("storage"), "")] {
            let directory = root.path().join(name);
            let layer = layer.map(|layer| format!("metadata.only1mcp.layer = '{layer}'")).unwrap_or_default();
            let manifest = format!("[package]\nname = '{name}'\nedition = '2024'\n{layer}\n{rest}");
            fs::create_dir_all(directory.join("src")).unwrap();
            fs::write(directory.join("src/lib.rs"), "").unwrap();
            fs::write(directory.join("Cargo.toml"), manifest).unwrap();
        }
        broken_rules(&workspace::metadata(root.path()).unwrap())
    }

    #[test]
    fn dependency_on_a_higher_layer_is_refused() {
        for section in ["dependencies", "build-dependencies", "target.'cfg(windows)'.dependencies"] {
            let broken = check(Some("model"), section).concat();
            assert!(
                broken.starts_with("user (layer model) depends on used (higher layer storage)"),
                "{section}"
            );
        }
    }

    #[test]
    fn same_layer_lower_layers_and_dev_dependencies_are_allowed() {
        assert_eq!(check(Some("storage"), "dependencies"), [""; 0]);
        assert_eq!(check(Some("consensus"), "dependencies"), [""; 0]);
        assert_eq!(check(Some("model"), "dev-dependencies"), [""; 0]);
    }

    #[test]
    fn missing_or_unknown_layer_is_refused() {
        for layer in [None, Some("utilities")] {
            assert!(check(layer, "dependencies").concat().starts_with("user declares no valid layer"));
        }
    }
}
