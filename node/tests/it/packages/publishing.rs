//! The release workflow, and `cargo xtask publish` with a real registry. A script stands in for GitHub's `gh`.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use super::{CHECKOUT, Container, VERSION, dist, sh};
use crate::cluster::{BINARY, eventually};
use crate::http;
use crate::peers::peer;

const REGISTRY: &str = "127.0.0.1:8900";
const GH: &str = r#"#!/bin/sh
case "$1 $2" in
  "api repos/Acme/gateway/git/ref/tags/"*) test -e "$HOME/tagged" ;;
  "api repos/Acme/gateway/releases") sed -n 3p "$HOME/release" || true ;;
  "release create") printf '%s\n' "$@" > "$HOME/release" ;;
  *) exit 1 ;;
esac
"#;

#[test]
fn extended_actionlint_passes_the_release_workflow() {
    let lint = format!("'{}' .github/workflows/release.yml", peer("actionlint").display());
    assert_eq!(sh(Path::new(CHECKOUT), &lint), "");
}

#[test]
fn a_wrong_tag_or_a_misnamed_client_stops_the_release_before_the_build() {
    let directory = tempfile::tempdir().unwrap();
    let (done, said) = dist(directory.path(), "022", &["--tag", "v0.1.0"]);
    assert!(!done && said.contains(&format!("needs the tag v{VERSION}, not v0.1.0")), "{said}");
    fs::write(directory.path().join("only1-macos-arm64"), "").unwrap();
    let (done, said) = dist(directory.path(), "022", &["--tag", &format!("v{VERSION}"), "--clients", "."]);
    assert!(!done && said.contains("only1-macos-aarch64"), "{said}");
    assert!(!directory.path().join("dist").exists());
}

/// Publishes `dir/dist`.
pub(super) async fn the_release_is_published_once(dir: &Path) {
    let config = format!(
        "{{ version: 0.1, http: {{ addr: '{REGISTRY}' }}, storage: {{ filesystem: {{ rootdirectory: registry }} }} }}"
    );
    fs::write(dir.join("registry.yaml"), config).unwrap();
    let mut registry = Command::new(peer("docker-registry"));
    registry.args(["serve", "registry.yaml"]).current_dir(dir).stdout(Stdio::null()).stderr(Stdio::null());
    let _registry = Container(registry.spawn().unwrap());
    let catalog =
        async || Some(http::get(&format!("http://{REGISTRY}/v2/_catalog"), None).await.ok()?.text());
    eventually("the registry listens", async || catalog().await.is_some()).await;
    fs::write(dir.join("gh"), GH).unwrap();
    sh(dir, "chmod +x gh");
    let tools =
        format!(r#"export HOME="$PWD" PATH="$PWD:{}:$PATH";"#, peer("helm").with_file_name("").display());
    let publish = |more: &str| {
        let xtask = Path::new(BINARY).with_file_name("xtask");
        let flags = format!("--repository Acme/gateway --registry {REGISTRY}/acme --from dist {more}");
        sh(dir, &format!("{tools} '{}' publish {flags} 2>&1 || echo refused", xtask.display()))
    };
    let refuses = |why: &str| {
        let said = publish("");
        assert!(said.contains(why) && said.ends_with("refused\n"), "{said}");
    };

    refuses("cannot find v");
    sh(dir, "touch tagged; mv dist/THIRD-PARTY .; touch dist/THIRD-PARTY");
    refuses("has changed");
    sh(dir, "mv THIRD-PARTY dist; rm dist/SHA256SUMS.sig");
    refuses("not signed");
    assert!(!catalog().await.unwrap().contains("only1mcp"));
    let said = publish("--sign-key release-key");
    assert!(said.ends_with(&format!("published v{VERSION}\n")), "{said}");
    refuses("already published");

    let image = format!("{REGISTRY}/acme/only1mcp:{VERSION}");
    let manifest =
        |source: &str| sh(dir, &format!("{tools} skopeo inspect --raw --tls-verify=false {source}"));
    assert_eq!(manifest(&format!("docker://{image}")), manifest("oci:layout"));
    let values =
        format!("helm show values --plain-http oci://{REGISTRY}/acme/charts/only1mcp --version {VERSION}");
    assert!(
        sh(dir, &format!("{tools} {values}")).contains(&format!("repository: {REGISTRY}/acme/only1mcp\n"))
    );
    let arguments = fs::read_to_string(dir.join("release")).unwrap();
    for file in sh(dir, "find dist -type f -printf '%P\\n'").lines() {
        assert!(arguments.lines().any(|argument| argument == file), "{file}: {arguments}");
    }
}
