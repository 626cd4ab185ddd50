//! The Terraform modules take the variables of a plan. Nothing here can reach AWS.

use only1mcp_node::config::NodeConfig;
use serde_json::Value;

use super::{DEPLOY, Planned, SPECIFICATION};
use crate::peers::{peer, succeed};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/terraform");

#[tokio::test]
async fn modules_parse_and_declare_what_they_are_given() {
    let plan = Planned::new(SPECIFICATION, &[]).unwrap();
    let (script, modules) = (format!("{SCRIPTS}/declared.py"), format!("{DEPLOY}/terraform"));
    let said = succeed("hcl-python", &[&script, &modules, &plan.path("aws/terraform.tfvars.json")]).await;
    assert!(said.contains("4 modules"), "{said}");
}

/// Returns the number that a file of the modules assigns to an argument.
fn argument(file: &str, name: &str) -> u32 {
    let text = std::fs::read_to_string(format!("{DEPLOY}/terraform/modules/{file}")).unwrap();
    let mut assignments = text.lines().filter_map(|line| line.split_once('='));
    let (_, value) = assignments.find(|(left, _)| left.trim() == name).unwrap();
    value.split_whitespace().next().unwrap().parse().unwrap()
}

#[test]
fn nodes_keep_idle_connections_longer_than_the_load_balancer() {
    let plan = Planned::new(SPECIFICATION, &[]).unwrap();
    let balancer_ms = argument("balancer/main.tf", "idle_timeout") * 1_000;
    let variables: Value = serde_json::from_str(&plan.read("aws/terraform.tfvars.json")).unwrap();
    let regions = variables["nodes"].as_object().unwrap().values();
    let nodes: Vec<_> = regions.flat_map(|region| region.as_object().unwrap()).collect();
    assert_eq!(nodes.len(), 12);
    for (name, node) in nodes {
        let config = NodeConfig::load(&plan.write("node.yaml", node["configuration"].as_str().unwrap()));
        assert!(config.unwrap().http.idle_timeout_ms.unwrap().get() > balancer_ms, "{name}");
        // HAProxy closes first, so these keep the default.
        assert!(!plan.read(&format!("nodes/{name}.yaml")).contains("idle_timeout_ms"), "{name}");
    }
}

/// S3 moves objects under 128 KB only if the rule's filter names a size.
#[test]
fn lifecycle_of_the_copy_covers_small_objects() {
    assert_eq!(argument("archive/copy.tf", "object_size_greater_than"), 1);
}

#[test]
#[ignore = "fetches 370 MB from conda-forge, and needs root for a network of its own"]
fn faults_soak_terraform_applies_the_specification_to_an_emulator() {
    let plan = Planned::new(SPECIFICATION, &[]).unwrap();
    let mut script = std::process::Command::new("bash");
    script.arg(format!("{SCRIPTS}/apply.sh")).arg(format!("{DEPLOY}/terraform")).arg(plan.path("aws"));
    assert!(script.arg(peer("moto-server")).status().unwrap().success());
}
