//! Compares what a node read at startup with what it would read now.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use serde_json::Value;

use crate::config::NodeConfig;

/// The fields that need no restart.
const RELOADED: [&str; 3] = ["log.filter", "cluster.peers", "cluster.readmit"];

/// Hashes of a configuration's fields, and of the files that are read only at startup.
pub struct Fingerprint {
    fields: BTreeMap<String, u64>,
    join_secrets: BTreeSet<u64>,
}

fn hash(text: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(text)
}

fn flatten(name: &str, value: &Value, fields: &mut BTreeMap<String, u64>) {
    let Value::Object(section) = value else {
        fields.insert(name.to_owned(), hash(&value.to_string()));
        return;
    };
    for (field, value) in section {
        flatten(format!("{name}.{field}").trim_start_matches('.'), value, fields);
    }
}

impl Fingerprint {
    pub fn of(config: &NodeConfig) -> Self {
        let mut fields = BTreeMap::new();
        flatten("", &serde_json::to_value(config).unwrap_or_default(), &mut fields);
        let secret_file = config.cluster.as_ref().and_then(|cluster| cluster.secret_file.as_ref());
        for (field, path) in [
            ("cluster.secret_file", secret_file),
            ("upstreams.ca", config.upstreams.as_ref().map(|trusted| &trusted.ca)),
            ("webhooks.ca", config.webhooks.as_ref().map(|trusted| &trusted.ca)),
            ("traces.headers_file", config.traces.as_ref().and_then(|traces| traces.headers_file.as_ref())),
            ("keys.recovery", config.keys.recovery.as_ref()),
        ] {
            if let Some(text) = path.and_then(|path| only1mcp_text::read(path).ok()) {
                fields.insert(field.to_owned(), hash(&text));
            }
        }
        let secrets = secret_file.and_then(|path| only1mcp_text::read(path).ok()).unwrap_or_default();
        Self { fields, join_secrets: secrets.split_whitespace().map(hash).collect() }
    }

    /// Returns the fields that differ in `next`, and need a restart.
    pub fn pending(&self, next: &Self) -> BTreeSet<String> {
        let names = self.fields.keys().chain(next.fields.keys());
        let changed = names.filter(|name| self.fields.get(*name) != next.fields.get(*name));
        changed.filter(|name| !RELOADED.contains(&name.as_str())).cloned().collect()
    }

    /// Errors: the join secret was replaced without a rotation, so the running members would reject this node.
    pub fn check_join_secret(&self, next: &Self) -> anyhow::Result<()> {
        let (old, new) = (&self.join_secrets, &next.join_secrets);
        anyhow::ensure!(
            old.is_empty() || new.is_empty() || !old.is_disjoint(new),
            "it no longer has the join secret in use: put that back, and add a new one as a second line"
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn join_secret_may_be_rotated_but_not_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("node.yaml");
        let text = "{ name: n, data_dir: d, cluster: { peers: [], secret_file: secret, certificate_dir: pki }, \
                    http: { listen: '[::1]:1' }, peer: { listen: '[::1]:2' }, admin: { listen: '[::1]:3' } }";
        std::fs::write(&path, text).unwrap();
        let [old, both, new] = ["old", "old\nnew", "new"].map(|secrets| {
            std::fs::write(directory.path().join("secret"), secrets).unwrap();
            Fingerprint::of(&NodeConfig::read(&path).unwrap())
        });
        assert!(old.check_join_secret(&both).is_ok() && both.check_join_secret(&new).is_ok());
        assert!(old.check_join_secret(&new).is_err());
        assert_eq!(Vec::from_iter(old.pending(&both)), ["cluster.secret_file"]);
    }
}
