//! `configuration.md`: the fields of `node.yaml`, with types, defaults and doc comments from the configuration structs.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_node::config::NodeConfig;
use serde_json::Value;

use super::structs::{self, Field};
use super::{check_or_write, table};
use crate::pages::fields;
use crate::pages::page::root;

const SOURCES: &[&str] = &[
    "node/config/src/node.rs",
    "node/config/src/archive.rs",
    "node/config/src/backup.rs",
    "node/config/src/children.rs",
    "node/config/src/cluster.rs",
    "node/config/src/console.rs",
    "node/config/src/proxies.rs",
    "node/config/src/recordings.rs",
    "node/outbound/src/config.rs",
    "storage/keys/src/config.rs",
    "storage/keys/src/pkcs11/config.rs",
    "storage/keys/src/vault/config.rs",
    "storage/secrets/src/config.rs",
];

/// Every section, with only its required fields. Deserializing it fills in the real defaults.
const EVERY_SECTION: &str = "
name: x
data_dir: x
peer: { listen: '127.0.0.1:1' }
admin: { listen: '127.0.0.1:1', trusted_proxies: {} }
http: { listen: '127.0.0.1:1', tls: { cert: x, key: x }, trusted_proxies: {} }
console: {}
outbound: { proxy: { url: x }, hosts: [{ host: x }] }
upstreams: { ca: x }
webhooks: { ca: x }
witnesses: [{ url: x, key: x }]
apply: { folder: x, key_file: x }
cluster: { peers: [] }
join: { peers: [], token_file: x }
form: {}
timing: { heartbeat_ms: 1, election_ms_min: 1, election_ms_max: 1 }
traces: { url: x }
archive: { url: x }
backup: { to: x, keys_file: x, key_table: { to: x, recovery: x } }
recordings: {}
secrets: { aws: {}, vault: { address: x, auth: { approle: { role_id: x, secret_id_file: x }, kubernetes: { role: x } } } }
children: {}
keys:
  aws_kms: { key_id: x, region: x, fallback: [{ region: x }] }
  vault: { address: x, key: x, auth: { approle: { role_id: x, secret_id_file: x }, kubernetes: { role: x } } }
  pkcs11: { library: x, pin_file: x, key: x }
";

type Structs = BTreeMap<String, Vec<Field>>;

struct Row {
    kind: String,
    default: String,
    doc: String,
}

#[test]
fn configuration_reference_is_current() {
    let read = |name: &&str| structs::parse(&std::fs::read_to_string(root().join(name)).unwrap());
    let structs: Structs = SOURCES.iter().flat_map(read).collect();
    let config: NodeConfig = only1mcp_yaml::from_str(EVERY_SECTION).unwrap();
    let mut rows = BTreeMap::new();
    collect(&structs, "NodeConfig", "", &serde_json::to_value(config).unwrap(), &mut rows);

    // Serde decides which keys exist, so a renamed field or a struct in another file cannot go unnoticed.
    let leaves = rows.iter().filter(|(_, row)| !row.kind.contains("section")).map(|(path, _)| path.clone());
    assert_eq!(leaves.collect::<BTreeSet<_>>(), fields::of::<NodeConfig>(), "{SOURCES:?} and serde disagree");

    check_or_write("deploy/manual/reference/configuration.md", |page| {
        table::update(page, "field", &rows.keys().cloned().collect(), |path, cells| {
            let row = &rows[path];
            cells[0].clone_from(&row.kind);
            cells[1].clone_from(&row.default);
            if !row.doc.is_empty() {
                cells[2] = table::escape(&row.doc);
            }
        })
    });
}

/// Adds a row for each field of the struct `name` and of the structs within it. `values` holds their defaults.
fn collect(structs: &Structs, name: &str, prefix: &str, values: &Value, rows: &mut BTreeMap<String, Row>) {
    assert!(values.is_object(), "add `{prefix}` to EVERY_SECTION");
    for field in &structs[name] {
        let (path, value) = (format!("{prefix}{}", field.name), &values[&field.name]);
        let inner = field.type_name.trim_end_matches('>').rsplit(['<', ':']).next().unwrap();
        let (is_list, is_section) = (field.type_name.starts_with("Vec<"), structs.contains_key(inner));
        if is_section {
            collect(structs, inner, &format!("{path}."), if is_list { &value[0] } else { value }, rows);
        }
        let kind = if is_section { "section" } else { scalar_kind(inner) };
        let kind = if is_list { format!("list of {kind}s") } else { kind.to_owned() };
        rows.insert(path, Row { kind, default: default(field, value), doc: field.doc.clone() });
    }
}

fn scalar_kind(type_name: &str) -> &'static str {
    match type_name {
        "bool" => "boolean",
        "u16" | "u32" | "u64" | "usize" | "NonZeroU32" => "integer",
        "String, String" => "mapping",
        "PathBuf" => "path",
        "SocketAddr" => "IP:port",
        _ => "string",
    }
}

fn default(field: &Field, value: &Value) -> String {
    match value {
        _ if !field.has_default && !field.type_name.starts_with("Option<") => "required".to_owned(),
        Value::Bool(_) | Value::Number(_) => format!("`{value}`"),
        Value::String(text) if !text.is_empty() => format!("`{text}`"),
        // Serialization skips some flags that are off.
        Value::Null if field.type_name == "bool" => "`false`".to_owned(),
        _ => String::new(),
    }
}
