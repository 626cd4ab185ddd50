//! The Helm chart and its plain manifests. A kubelet is too slow for CI, so the scripts in `peers/kubernetes` start,
//! probe and stop real nodes as the rendered objects say. Pods listen on 127.21.0.N, which only Linux has by itself.

#![cfg(target_os = "linux")]

use crate::cluster::BINARY;
use crate::peers::{peer, succeed};

async fn play(script: &str) {
    let script = format!("{}/tests/it/peers/kubernetes/{script}.py", env!("CARGO_MANIFEST_DIR"));
    let (python, directory) = (peer("kubernetes-python"), tempfile::tempdir().unwrap());
    let kit = python.ancestors().nth(2).unwrap().to_str().unwrap();
    let args = ["-B", &script, kit, BINARY, directory.path().to_str().unwrap()];
    eprintln!("{}", succeed("kubernetes-python", &args).await);
}

#[tokio::test]
async fn extended_the_chart_renders_what_kubernetes_and_the_program_take() {
    play("chart").await;
}

#[tokio::test]
async fn extended_a_release_forms_heals_serves_domains_and_is_upgraded_under_calls() {
    play("rehearsal").await;
}

#[tokio::test]
#[ignore = "long: cargo xtask soak --faults"]
async fn faults_soak_a_release_on_aws_grows_and_is_recovered_and_restored() {
    play("disasters").await;
}
