//! The import rules of the MCP gateway: the top-level modules of each of its crates form no cycle, and the model proxy
//! depends on none of these crates.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::workspace::{list, text_of};

/// The gateway's directories in `api/mcp`, and their packages.
const CRATES: [(&str, &str); 5] = [
    ("protocol", "only1mcp-mcp-protocol"),
    ("runtime", "only1mcp-mcp-runtime"),
    ("upstreams", "only1mcp-mcp-upstreams"),
    ("sessions", "only1mcp-mcp-sessions"),
    ("gateway", "only1mcp-gateway"),
];
const MODEL_PROXY: &str = "only1mcp-models";

/// What each module or package uses directly.
#[derive(Default)]
pub struct Imports(BTreeMap<String, BTreeSet<String>>);

impl Imports {
    /// Notes what the file `name` imports, if it is in a module of the gateway.
    pub fn add_file(&mut self, name: &str, bytes: &[u8]) {
        let path: Vec<&str> = name.trim_end_matches(".rs").trim_end_matches("/mod").split('/').collect();
        let ["api", "mcp", directory, "src", module, below @ ..] = path.as_slice() else { return };
        if *module == "lib" || CRATES.iter().all(|(known, _)| known != directory) {
            return;
        }
        let text = String::from_utf8_lossy(bytes);
        let product = text.lines().take_while(|line| !line.ends_with("mod tests {"));
        let to_root = "super::".repeat(below.len() + 1);
        let used = self.0.entry(format!("api/mcp/{directory}/src/{module}")).or_default();
        for line in product.filter(|line| !line.trim_start().starts_with("//")) {
            for rest in line.replace(&to_root, "crate::").split("crate::").skip(1) {
                let other = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
                if other != *module {
                    used.insert(format!("api/mcp/{directory}/src/{other}"));
                }
            }
        }
    }

    /// Returns one sentence for each module that is part of a cycle, or whose imports cannot be followed.
    pub fn broken_rules(&self) -> Vec<String> {
        let mut broken = Vec::new();
        for (module, used) in &self.0 {
            if used.iter().any(|other| !self.0.contains_key(other)) {
                broken.push(format!("{module} imports from its crate's root; write `crate::MODULE::NAME`"));
            }
            if let Some(other) = used.iter().find(|other| self.reached_from(other).contains(module)) {
                broken.push(format!(
                    "{module} imports {other}, which leads back to it; move what both need into a module below them"
                ));
            }
        }
        broken
    }

    fn reached_from(&self, start: &str) -> BTreeSet<&String> {
        let (mut reached, mut left) = (BTreeSet::new(), vec![start]);
        while let Some(next) = left.pop() {
            for used in self.0.get(next).into_iter().flatten() {
                if reached.insert(used) {
                    left.push(used);
                }
            }
        }
        reached
    }
}

/// Returns one sentence for each crate of the gateway that the model proxy needs, by `cargo metadata --no-deps`.
pub fn used_by_model_proxy(metadata: &Value) -> Vec<String> {
    let dependencies = |package: &Value| -> (String, BTreeSet<String>) {
        let needed = list(package, "dependencies").filter(|entry| text_of(entry, "kind") != "dev");
        (text_of(package, "name"), needed.map(|entry| text_of(entry, "name")).collect())
    };
    let packages = Imports(list(metadata, "packages").map(dependencies).collect());
    let reached = packages.reached_from(MODEL_PROXY).into_iter();
    reached
        .filter(|name| CRATES.iter().any(|(_, package)| package == name))
        .map(|name| format!("{MODEL_PROXY} depends on {name}; move what both need into only1mcp-services"))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn check(files: &[(&str, &str)]) -> Vec<String> {
        let mut imports = Imports::default();
        for (name, text) in files {
            imports.add_file(&format!("api/mcp/sessions/src/{name}"), text.as_bytes());
        }
        imports.broken_rules()
    }

    #[test]
    fn cycles_of_any_length_are_refused() {
        let first = ("a/mod.rs", "use crate::b::B;");
        for back in ["use crate::a::A;", "super::a::run();"] {
            let broken = check(&[first, ("b.rs", back)]);
            assert!(
                broken[0].starts_with("api/mcp/sessions/src/a imports api/mcp/sessions/src/b,"),
                "{back}"
            );
        }
        let long = [first, ("b.rs", "use crate::c;"), ("c/x.rs", "use super::super::a;"), ("d.rs", first.1)];
        assert_eq!(check(&long).len(), 3);
    }

    #[test]
    fn own_files_comments_and_tests_make_no_cycle() {
        let inner = "use super::a::A;\nuse crate::b::B;\n/// See `crate::a`.\nmod tests {\nuse crate::a;";
        assert_eq!(check(&[("a.rs", "use crate::b;"), ("b/x.rs", inner)]), [""; 0]);
    }

    #[test]
    fn imports_that_hide_their_module_are_refused() {
        for hidden in ["use crate::Session;", "use crate::{b, c};"] {
            assert!(check(&[("a.rs", hidden), ("b.rs", "")]).concat().contains("crate's root"), "{hidden}");
        }
    }

    #[test]
    fn model_proxy_may_use_the_gateway_only_in_tests() {
        let metadata = |kind: Value| {
            json!({"packages": [
                {"name": MODEL_PROXY, "dependencies": [{"name": "between", "kind": kind}]},
                {"name": "between", "dependencies": [{"name": "only1mcp-mcp-runtime", "kind": null}]},
            ]})
        };
        assert_eq!(used_by_model_proxy(&metadata(Value::Null)).len(), 1);
        assert_eq!(used_by_model_proxy(&metadata(json!("dev"))), [""; 0]);
    }
}
