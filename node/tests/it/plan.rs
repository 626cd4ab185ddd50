//! `only1mcp plan`: what it says of the specification's file and of others, and whether their readers take its files.

mod aws;
mod running;
mod site;
mod terraform;

use std::path::PathBuf;

use only1mcp_node::config::NodeConfig;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::cluster::{BINARY, run};
use crate::peers::succeed;

const SPECIFICATION: &str = include_str!("../../plan/ha-deployment.yaml");
const DEPLOY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy");

#[derive(Debug)]
struct Planned {
    directory: tempfile::TempDir,
    report: Value,
}

impl Planned {
    fn new(file: impl AsRef<[u8]>, args: &[&str]) -> Result<Self, String> {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("ha.yaml"), file).unwrap();
        let mut command = std::process::Command::new(BINARY);
        command.args(["plan", "-f", "ha.yaml", "--dir", "plan", "--output", "json"]).args(args);
        let output = command.current_dir(&directory).output().unwrap();
        if !output.status.success() {
            assert!(!directory.path().join("plan").exists());
            return Err(String::from_utf8(output.stderr).unwrap());
        }
        Ok(Self { directory, report: serde_json::from_slice(&output.stdout).unwrap() })
    }

    fn path(&self, name: &str) -> String {
        format!("{}/plan/{name}", self.directory.path().display())
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        std::fs::write(self.path(name), text).unwrap();
        self.path(name).into()
    }

    fn names(&self, list: &str, wanted: impl Fn(&Value) -> bool) -> Vec<&str> {
        let all = self.report[list].as_array().unwrap().iter();
        all.filter(|one| wanted(one)).map(|one| one["name"].as_str().unwrap()).collect()
    }

    fn voters(&self) -> String {
        self.names("nodes", |node| node["voter"] == true).join(" ")
    }

    fn stopped_by(&self) -> String {
        self.names("losses", |loss| loss["outcome"] != "goes_on").join(" ")
    }
}

/// Regions x (the primary), y, z, with so many nodes in their zones a, b, c.
fn topology(regions: &[&[u8]]) -> String {
    let region = |(name, zones): (char, &&[u8])| {
        let zones = ('a'..).zip(*zones).map(|(zone, nodes)| json!({ zone.to_string(): { "nodes": nodes } }));
        json!({ "name": name, "primary": name == 'x', "availability_zones": zones.collect::<Value>() })
    };
    let regions: Value = ('x'..).zip(regions).map(region).collect();
    json!({ "high_availability": { "topology": { "regions": regions } } }).to_string()
}

fn assert_twelve_with_five_voters(files: impl IntoIterator<Item = PathBuf>, has_kms: bool) {
    let nodes: Vec<_> = files.into_iter().map(|file| NodeConfig::load(&file).unwrap()).collect();
    let addresses: Vec<_> = nodes.iter().map(NodeConfig::peer_address).collect();
    assert_eq!(nodes.len(), 12);
    for (place, node) in nodes.iter().enumerate() {
        assert_eq!(node.cluster.as_ref().unwrap().peers, addresses);
        assert_eq!(node.wants_to_vote(), place < 5);
        assert_eq!(node.region, if place < 8 { "us-east-1" } else { "eu-west-1" });
        assert_eq!(node.form.as_ref().unwrap().heartbeat_ms, 300);
        assert_eq!(node.keys.uses_service(), has_kms);
        assert!(node.http.tls.is_some());
    }
}

#[test]
fn the_specification_is_planned_and_each_of_its_fields_answered() {
    let plan = Planned::new(SPECIFICATION, &[]).unwrap();
    assert_eq!(plan.voters(), "us-east-1a-0 us-east-1a-1 us-east-1b-0 us-east-1b-1 us-east-1c-0");
    assert_eq!((plan.names("losses", |_| true).len(), plan.stopped_by().as_str()), (7, "us-east-1"));
    let sections = plan.report["sections"].to_string();
    for (field, value) in SPECIFICATION.lines().filter_map(|line| line.split_once(':')) {
        let field = format!("\"{}\"", field.trim_start_matches([' ', '-']));
        assert!(value.is_empty() || sections.contains(&field), "{field}");
    }
    let text = plan.read("plan.txt");
    for said in ["No PostgreSQL", "No Redis", "Of two regions one always holds the majority"] {
        assert!(text.contains(said), "{said}: {text}");
    }
    let page = std::fs::read_to_string(format!("{DEPLOY}/manual/operations/cluster-planning.md")).unwrap();
    for line in page.split("```").nth(1).unwrap().lines().skip(2).filter(|line| *line != "…") {
        assert!(text.contains(line), "the page shows: {line}");
    }
    let check: Value = serde_json::from_str(&plan.read("aws/health-check.json")).unwrap();
    assert!(check["HealthCheckIntervalSeconds"] == 10 && check["UnhealthyThresholdCount"] == 3, "{check}");

    let windows = format!("\u{feff}{}", SPECIFICATION.replace('\n', "\r\n"));
    let utf16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(Planned::new(utf16, &[]).unwrap().report, plan.report);
}

#[tokio::test]
async fn configurations_load_and_values_render_the_same_cluster() {
    for args in [&[][..], &["--aws-kms"], &["--vault", "https://vault.example"], &["--pkcs11", "/opt/hsm.so"]]
    {
        let plan = Planned::new(SPECIFICATION, args).unwrap();
        let file = |name| plan.path(&format!("nodes/{name}.yaml")).into();
        assert_twelve_with_five_voters(plan.names("nodes", |_| true).into_iter().map(file), !args.is_empty());
        let mut pods = Vec::new();
        for region in ["us-east-1", "eu-west-1"] {
            let (chart, values) =
                (format!("{DEPLOY}/helm/only1mcp"), plan.path(&format!("helm/{region}.yaml")));
            let rendered = succeed("helm", &["template", region, &chart, "-f", &values]).await;
            let mut objects =
                serde_norway::Deserializer::from_str(&rendered).map(|one| Value::deserialize(one).unwrap());
            let map = objects.find(|one| one["metadata"]["name"] == format!("{region}-config")).unwrap();
            let files = map["data"].as_object().unwrap().iter().filter(|(name, _)| name.starts_with(region));
            pods.extend(files.map(|(name, text)| plan.write(name, text.as_str().unwrap())));
        }
        assert_twelve_with_five_voters(pods, !args.is_empty());
    }
}

#[tokio::test]
async fn trusted_proxies_reach_nodes_chart_and_terraform() {
    let without = Planned::new(SPECIFICATION, &[]).unwrap();
    assert!(!without.read("nodes/us-east-1a-0.yaml").contains("trusted_proxies"));
    assert!(without.report.to_string().contains("--trusted-proxy"));
    assert!(Planned::new(SPECIFICATION, &["--trusted-proxy", "0.0.0.0/0"]).is_err());

    let plan = Planned::new(SPECIFICATION, &["--trusted-proxy", "10.0.9.0/28"]).unwrap();
    assert!(plan.read("haproxy/us-east-1.cfg").contains("option forwardfor"));
    let (chart, values) = (format!("{DEPLOY}/helm/only1mcp"), plan.path("helm/us-east-1.yaml"));
    let rendered = succeed("helm", &["template", "us-east-1", &chart, "-f", &values]).await;
    let mut objects =
        serde_norway::Deserializer::from_str(&rendered).map(|one| Value::deserialize(one).unwrap());
    let map = objects.find(|one| one["metadata"]["name"] == "us-east-1-config").unwrap();
    let pod = plan.write("pod.yaml", map["data"]["us-east-1-0.yaml"].as_str().unwrap());
    for file in [pod, plan.path("nodes/us-east-1a-0.yaml").into()] {
        let config = NodeConfig::load(&file).unwrap();
        assert_eq!(config.http.trusted_proxies.unwrap().x_forwarded_for, ["10.0.9.0/28"]);
        assert!(config.admin.trusted_proxies.is_none());
    }
    let variables: Value = serde_json::from_str(&plan.read("aws/terraform.tfvars.json")).unwrap();
    assert_eq!(variables["trusted_proxies"], json!(["10.0.9.0/28"]));
    // Terraform inserts the proxies after this line.
    let configuration = variables["nodes"]["us-east-1"]["us-east-1a-0"]["configuration"].as_str().unwrap();
    assert!(configuration.contains("\nhttp:\n  ") && !configuration.contains("trusted_proxies"));
}

#[test]
fn voters_are_placed_to_outlast_what_can_be_outlasted() {
    let cases: [(&[&[u8]], &str, &str); 8] = [
        (&[&[1, 1]], "x-a-0", "x-a x"),
        (&[&[3, 3]], "x-a-0 x-a-1 x-a-2 x-b-0 x-b-1", "x-a x"),
        (&[&[6, 1, 1]], "x-a-0 x-b-0 x-c-0", "x"),
        (&[&[3, 3], &[3]], "x-a-0 x-a-1 x-b-0 x-b-1 y-a-0", "x"),
        (&[&[1], &[2, 2]], "x-a-0 y-a-0 y-a-1 y-b-0 y-b-1", "y"),
        (&[&[3, 3, 2], &[2, 2], &[1]], "x-a-0 x-b-0 y-a-0 y-b-0 z-a-0", ""),
        (&[&[9], &[1], &[1]], "x-a-0 y-a-0 z-a-0", ""),
        (&[&[1; 16]], "x-a-0 x-b-0 x-c-0 x-d-0 x-e-0", "x"),
    ];
    for (regions, voters, stopped_by) in cases {
        let plan = Planned::new(topology(regions), &[]).unwrap();
        assert_eq!([plan.voters(), plan.stopped_by()], [voters, stopped_by], "{regions:?}");
    }
}

#[tokio::test]
async fn mistakes_are_named_and_nothing_is_overwritten() {
    for (right, wrong, said) in [
        ("nodes: 3", "nodes: 6", "18 nodes, but a cluster has at most 16"),
        ("nodes: 3", "nodes: 0", "us-east-1a has no nodes"),
        ("nodes: 3", "node: 3", "expected `nodes` or `role` at line 9"),
        ("primary: false", "primary: true", "exactly one"),
        ("role: active", "role: standby", "`role: active`"),
        ("- us-east-1b:", "- us-east-1a:", "named twice"),
        ("name: eu-west-1", "name: us-east-1", "named twice"),
        ("name: eu-west-1", "name: EU/West", "lowercase letters"),
        ("path: /health", "path: /health/live", "health_check.path"),
        ("timeout: 5s", "timeout: 10s", "less than the interval"),
        ("interval: 10s", "interval: 5500ms", "whole number"),
        ("type: haproxy", "type: nginx", "write haproxy"),
        ("versioning: true", "versioning: false", "storage.replication"),
        ("2555d", "60d", "storage.lifecycle"),
        ("  topology", "\ttopology", "with a tab"),
    ] {
        let error = Planned::new(SPECIFICATION.replace(right, wrong), &[]).unwrap_err();
        assert!(error.contains(said) && error.contains("PLAN_INVALID"), "{wrong}: {error}");
    }
    let plan = Planned::new(SPECIFICATION, &[]).unwrap();
    plan.write("archive.yaml", "edited");
    let (done, said) = run(&["plan", "-f", &plan.path("../ha.yaml"), "--dir", &plan.path("")]).await;
    assert!(!done && said.contains("PLAN_NOT_WRITTEN"), "{said}");
    assert_eq!(plan.read("archive.yaml"), "edited");
}
