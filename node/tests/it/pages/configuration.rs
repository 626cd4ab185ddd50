//! Validates the YAML examples in the documentation: node configurations, record files and Prometheus files.

use only1mcp_node::config::NodeConfig;
use serde_norway::{Mapping, Value};

use super::page::Page;
use super::reference::METRICS;
use crate::peers::peer;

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
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("node.yaml");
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
    let pages = Page::all();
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
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("prometheus.yaml");
    let page = Page::read("deploy/manual/operations/monitoring.md");
    let metrics = Page::read(METRICS).entries("metric");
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
