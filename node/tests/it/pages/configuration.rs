//! Configurations of nodes: those on pages are valid, and every field has a row in a table.

use std::collections::BTreeSet;

use only1mcp_node::config::NodeConfig;
use serde_norway::{Mapping, Value};

use super::fields;
use super::page::{Page, Row};
use crate::peers::peer;

/// The pages that describe the fields.
const PAGES: [&str; 2] = ["deploy/manual/operations/cluster.md", "deploy/manual/security/encryption-at-rest.md"];

/// The required fields, which complete a partial configuration before it is read.
const REQUIRED: &str = "
name: node-1
data_dir: /var/lib/only1mcp
peer: { listen: '127.0.0.1:7401', tls: { cert: c.pem, key: k.pem, ca: ca.pem } }
admin: { listen: '127.0.0.1:7402', tls: { cert: c.pem, key: k.pem } }
http: { listen: '127.0.0.1:7400' }
keys: { plaintext: true }
";

fn read(text: &str) -> Result<(), String> {
    let shown: Mapping = serde_norway::from_str(text).map_err(|error| error.to_string())?;
    let mut whole: Mapping = serde_norway::from_str(REQUIRED).unwrap();
    whole.extend(shown);
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("node.yaml");
    std::fs::write(&file, serde_norway::to_string(&Value::Mapping(whole)).unwrap()).unwrap();
    NodeConfig::load(&file).map(drop).map_err(|error| error.to_string())
}

/// Blocks of other files have a word after `yaml`, as in "yaml prometheus", and are skipped.
#[test]
fn every_documented_configuration_is_valid() {
    let mut wrong = Vec::new();
    for page in Page::all() {
        for block in page.blocks.iter().filter(|block| block.kind == "yaml") {
            let fault = read(&block.text).err();
            wrong.extend(fault.map(|why| format!("{}:{}: {why}", page.name, block.line)));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_documented_file_of_records_is_read() {
    struct Anything;
    impl only1mcp_files::Sources for Anything {
        fn variable(&self, name: &str) -> Result<String, String> {
            Ok(name.to_owned())
        }

        fn file(&self, path: &std::path::Path) -> Result<String, String> {
            Ok(path.display().to_string())
        }
    }
    let pages = [
        "files",
        "login",
        "providers",
        "passwords",
        "scim",
        "importing",
        "rehearsing",
        "conditions",
        "masks",
        "approvals",
        "approvers",
        "other-software",
    ]
    .map(|name| Page::read(&format!("deploy/manual/{name}.md")));
    let blocks = pages.iter().flat_map(|page| page.blocks.iter().map(move |block| (page, block)));
    let blocks: Vec<_> = blocks.filter(|(_, block)| block.kind == "yaml records").collect();
    assert!(blocks.len() >= 10);
    for (page, block) in blocks {
        let read = only1mcp_files::read(&page.name, &block.text, "", &Anything);
        assert!(read.is_ok_and(|document| !document.records.is_empty()), "{}:{}", page.name, block.line);
    }
}

/// Prometheus takes its configuration and the alerting rules, and the rules name metrics that exist.
#[test]
fn every_documented_prometheus_file_is_valid() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("prometheus.yaml");
    let page = Page::read("deploy/manual/operations/monitoring.md");
    let metrics = page.entries("metric");
    let blocks: Vec<_> = page.blocks.iter().filter(|block| block.kind == "yaml prometheus").collect();
    assert!(blocks.iter().any(|block| block.text.starts_with("groups:")), "the page has no rules");
    for block in blocks {
        std::fs::write(&file, &block.text).unwrap();
        let check: &[&str] =
            if block.text.starts_with("groups:") { &["rules"] } else { &["config", "--syntax-only"] };
        let mut promtool = std::process::Command::new(peer("promtool"));
        let output = promtool.arg("check").args(check).arg(&file).output().unwrap();
        let findings = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(output.status.success(), "{}:{}: {findings}", page.name, block.line);
        let words = block.text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let unknown: Vec<_> =
            words.filter(|word| word.starts_with("only1mcp_") && !metrics.contains(*word)).collect();
        assert!(unknown.is_empty(), "{}:{}: no such metric: {unknown:?}", page.name, block.line);
    }
}

/// The fields that one row names, with abbreviations expanded. After `a.b_min`, `.c` means `a.c` and `_max` means
/// `a.b_max`.
/// `{ d, e }` in a later cell names fields inside the row's first one.
fn named(row: &Row, prefix: &str) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    for text in row.entries.iter().chain(&row.rest) {
        let first = found.first().cloned().unwrap_or_default();
        let cut = |at: char| first.rsplit_once(at).map_or("", |(before, _)| before).to_owned();
        match text.chars().next() {
            Some('{') => {
                let inner = text.trim_matches(['{', '}', ' ']).split(',').map(str::trim);
                found.extend(inner.map(|field| format!("{first}.{field}")));
            }
            Some('.') => found.push(cut('.') + text),
            Some('_') => found.push(cut('_') + text),
            _ => found.push(format!("{prefix}{text}")),
        }
    }
    found
}

/// The tables are those whose first header cell is "field", or "field of" and a field in code font.
#[test]
fn every_configuration_field_is_documented() {
    let (mut all, mut entries) = (BTreeSet::new(), BTreeSet::new());
    for (head, rows) in PAGES.iter().flat_map(|name| Page::read(name).tables()) {
        let Some(of) = head.strip_prefix("field") else { continue };
        let prefix = match of.strip_prefix(" of `").and_then(|of| of.strip_suffix('`')) {
            Some(outer) => format!("{outer}."),
            None if of.is_empty() => String::new(),
            None => continue,
        };
        for row in rows {
            let own = Row { entries: row.entries.clone(), rest: Vec::new() };
            entries.extend(named(&own, &prefix));
            all.extend(named(&row, &prefix));
        }
    }
    let fields = fields::of::<NodeConfig>();
    let missing: Vec<_> = fields.difference(&all).collect();
    assert!(missing.is_empty(), "no table of {PAGES:?} names the fields {missing:?}");
    let is_known = |entry: &&String| fields.iter().any(|field| field.starts_with(entry.as_str()));
    let unknown: Vec<_> = entries.iter().filter(|entry| !is_known(entry)).collect();
    assert!(unknown.is_empty(), "{PAGES:?}: no node's configuration has {unknown:?}: take it out");
}

#[test]
fn abbreviated_field_names_are_expanded() {
    let texts = |texts: &[&str]| texts.iter().map(ToString::to_string).collect();
    let row = Row { entries: texts(&["a.b_min", "_max", ".c"]), rest: texts(&["{ d, e }"]) };
    assert_eq!(named(&row, "x."), ["x.a.b_min", "x.a.b_max", "x.a.c", "x.a.b_min.d", "x.a.b_min.e"]);
}
