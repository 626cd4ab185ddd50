//! `cargo xtask dist` packs the binary of these tests, and other people's tools unpack and start what it made.

mod publishing;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::cluster::{BINARY, eventually};
use crate::http;
use crate::mcp::Client;
use crate::peers::peer;

const CHECKOUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const VERSION: &str = env!("CARGO_PKG_VERSION");
const CLIENTS: [&str; 5] = [
    "only1-linux-aarch64",
    "only1-linux-x86_64",
    "only1-macos-aarch64",
    "only1-macos-x86_64",
    "only1-windows-x86_64.exe",
];

/// Runs a script in `dir`, and returns what it prints. Panics when it fails.
fn sh(dir: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(dir).output().unwrap();
    let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(output.status.success(), "{script}\n{out}{err}");
    out
}

/// Packs into `dir/dist`, checked against `dir/advisories`. Returns whether that worked, and what it said.
fn dist(dir: &Path, umask: &str, more: &[&str]) -> (bool, String) {
    let xtask = Path::new(BINARY).with_file_name("xtask");
    assert!(xtask.exists(), "run `cargo xtask test`, which builds {}", xtask.display());
    let output = Command::new("sh")
        .args(["-c", r#"umask "$0" && exec "$@""#, umask])
        .arg(xtask)
        .args([
            "dist",
            "--fast",
            "--binary",
            BINARY,
            "--out",
            "dist",
            "--advisories",
            "advisories",
            "--runtime",
        ])
        .arg(peer("umoci").ancestors().nth(2).unwrap().join("image-runtime"))
        .args(more)
        .current_dir(dir)
        .output()
        .unwrap();
    (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
}

/// Writes an advisory, in RustSec's form, for the versions of a crate below `patched`.
fn advise(dir: &Path, id: &str, name: &str, patched: &str) {
    let directory = dir.join("advisories/crates").join(name);
    fs::create_dir_all(&directory).unwrap();
    let text = format!(
        "```toml\n[advisory]\nid = \"{id}\"\npackage = \"{name}\"\ndate = \"2023-11-22\"\n\n\
         [versions]\npatched = [\">= {patched}\"]\n```\n\n# Made up for a test\n\nNothing is wrong.\n"
    );
    fs::write(directory.join(format!("{id}.md")), text).unwrap();
}

fn packed(umask: &str) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    advise(directory.path(), "RUSTSEC-2023-9001", "tokio", "1.0.0");
    sh(directory.path(), "ssh-keygen -q -t ed25519 -N '' -f release-key");
    sh(directory.path(), "mkdir native; echo 'built on a Mac' > native/only1-macos-x86_64");
    let (done, said) = dist(directory.path(), umask, &["--sign-key", "release-key", "--clients", "native"]);
    assert!(done && said.contains("against 1 advisories"), "{said}");
    directory
}

fn json_of(file: PathBuf) -> Value {
    serde_json::from_slice(&fs::read(file).unwrap()).unwrap()
}

#[tokio::test]
async fn extended_packages_are_whole_and_the_image_answers_a_call() {
    let directory = packed("077");
    let dir = directory.path();
    let checked = sh(&dir.join("dist"), "sha256sum --check SHA256SUMS");
    for ending in [".tar.gz", ".deb", ".oci.tar", ".cdx.json"] {
        assert!(
            checked
                .lines()
                .any(|line| line.starts_with("only1mcp") && line.ends_with(&format!("{ending}: OK")))
        );
    }
    the_signature_covers_the_checksums(dir);
    sh(dir, "cmp native/only1-macos-x86_64 dist/only1-macos-x86_64");
    sh(
        dir,
        r#"for work in windows-sys security-framework musl mingw-w64; do grep -q "^$work" dist/THIRD-PARTY; done"#,
    );
    let listed = sh(dir, "tar -tvzf dist/*.tar.gz & dpkg-deb --contents dist/*.deb > deb.txt; wait $!");
    let in_deb = fs::read_to_string(dir.join("deb.txt")).unwrap();
    let has = |list: &str, start: &str, file: &str| {
        list.lines().any(|line| line.starts_with(start) && line.ends_with(file))
    };
    for (list, owner) in [(&listed, "0/0"), (&in_deb, "root/root")] {
        assert!(has(list, &format!("-rwxr-xr-x {owner}"), "/bin/only1mcp"), "{list}");
        for client in CLIENTS {
            assert!(
                has(list, &format!("-rwxr-xr-x {owner}"), &format!("/share/only1mcp/clients/{client}")),
                "{list}"
            );
        }
        for file in [
            "/man1/only1mcp-serve.1.gz",
            "/completions/only1mcp",
            "/api/openapi.json",
            "/api/proto/model.proto",
            "/_only1mcp",
            "/only1mcp.fish",
            "/THIRD-PARTY",
        ] {
            assert!(has(list, &format!("-rw-r--r-- {owner}"), file), "{file}: {list}");
        }
    }
    assert!(has(&in_deb, "-rw-r--r--", "/lib/systemd/system/only1mcp.service"));
    assert!(sh(dir, "dpkg-deb --field dist/*.deb Depends").starts_with("libc6 (>= 2."));

    let unpack = format!("unpack --rootless --image layout:{VERSION} bundle");
    sh(
        dir,
        &format!("mkdir layout; tar -xf dist/*.oci.tar -C layout; '{}' {unpack}", peer("umoci").display()),
    );
    the_bill_names_what_is_in_the_image(dir);
    the_image_answers_a_call(dir).await;
    publishing::the_release_is_published_once(dir).await;
}

/// Verifies as the manual says.
fn the_signature_covers_the_checksums(dir: &Path) {
    sh(dir, r#"echo "release $(cat release-key.pub)" > allowed_signers"#);
    let verify =
        "ssh-keygen -Y verify -f allowed_signers -I release -n only1mcp-release -s dist/SHA256SUMS.sig";
    assert!(sh(dir, &format!("{verify} < dist/SHA256SUMS")).starts_with("Good"));
    sh(dir, &format!("if sed 1d dist/SHA256SUMS | {verify}; then exit 1; fi"));
}

fn the_bill_names_what_is_in_the_image(dir: &Path) {
    let bill: Value = serde_json::from_str(&sh(dir, "cat dist/*.cdx.json")).unwrap();
    let binary = &sh(dir, "sha256sum bundle/rootfs/usr/bin/only1mcp")[..64];
    assert_eq!(bill["metadata"]["component"]["hashes"][0]["content"], binary);
    let named = |name: &str| bill["components"].as_array().unwrap().iter().find(|part| part["name"] == name);
    assert_eq!(named("sled").unwrap()["purl"], "pkg:cargo/sled@0.34.7");
    assert_eq!(named("sled").unwrap()["licenses"], json!([{ "expression": "MIT OR Apache-2.0" }]));
    assert!(named("libc6").unwrap()["purl"].as_str().unwrap().starts_with("pkg:deb/"));
    for of_tests_or_builds in ["proptest", "protox", "turmoil"] {
        assert_eq!(named(of_tests_or_builds), None);
    }
}

/// Ends the container with the test.
struct Container(std::process::Child);

impl Drop for Container {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

async fn the_image_answers_a_call(dir: &Path) {
    let process = &json_of(dir.join("bundle/config.json"))["process"];
    assert_eq!(process["args"], json!(["/usr/bin/only1mcp", "serve", "--config", "/etc/only1mcp/node.yaml"]));
    assert_eq!((&process["user"]["uid"], &process["cwd"]), (&json!(65_532), &json!("/var/lib/only1mcp")));
    let programs =
        sh(dir, "cd bundle/rootfs; find . -path '*bin/*'; test -s etc/ssl/certs/ca-certificates.crt");
    assert_eq!(programs, "./usr/bin/only1mcp\n");

    fs::create_dir(dir.join("volume")).unwrap();
    let sandbox = "--unshare-user --uid 65532 --gid 65532 --unshare-pid --die-with-parent --clearenv \
                   --ro-bind bundle/rootfs / --proc /proc --dev /dev --bind volume /var/lib/only1mcp --chdir /var/lib/only1mcp";
    let mut command = Command::new(peer("bwrap"));
    command.args(sandbox.split(' ')).args([
        "/usr/bin/only1mcp",
        "dev",
        "--dir",
        "dev",
        "--base-port",
        "12000",
    ]);
    let mut container =
        Container(command.current_dir(dir).stdin(Stdio::null()).stdout(Stdio::null()).spawn().unwrap());
    let file = dir.join("volume/dev/dev.json");
    eventually("dev is ready in the image", async || {
        assert_eq!(container.0.try_wait().unwrap(), None, "the container has ended");
        file.exists()
    })
    .await;
    let key = json_of(file)["tenants"][0]["keys"]["developer"].as_str().unwrap().to_owned();
    assert_eq!(http::get("http://127.0.0.1:12010/health", None).await.unwrap().json()["version"], VERSION);
    let served = http::get("http://127.0.0.1:12010/t/acme/clients/SHA256SUMS", None).await.unwrap().text();
    for client in CLIENTS {
        assert!(served.contains(&sh(dir, &format!("grep {client} dist/SHA256SUMS"))), "{client}: {served}");
    }
    let mut client = Client::new("http://127.0.0.1:12030/mcp", &key);
    assert_eq!(client.initialize().await.status, 200);
    assert_eq!(
        client.call_until_sealed("demo__echo", json!({ "text": "packed" })).await.text(),
        Some("packed")
    );
}

#[test]
fn extended_a_known_vulnerability_stops_the_release() {
    let directory = tempfile::tempdir().unwrap();
    let dir = directory.path();
    fs::create_dir_all(dir.join("advisories/crates")).unwrap();
    let (done, said) = dist(dir, "022", &[]);
    assert!(!done && said.contains("holds no advisories"), "an empty database checks nothing: {said}");

    advise(dir, "RUSTSEC-2023-9001", "sled", "99.0.0");
    // One that `.deny.toml` excuses, and one in a crate of the tests.
    advise(dir, "RUSTSEC-2023-0071", "rsa", "99.0.0");
    advise(dir, "RUSTSEC-2023-9002", "turmoil", "99.0.0");
    let (done, said) = dist(dir, "022", &[]);
    assert!(!done && said.contains("RUSTSEC-2023-9001 in sled 0.34.7"), "{said}");
    assert_eq!(said.matches("RUSTSEC-").count(), 1, "{said}");
    assert_eq!(fs::read_dir(dir.join("dist")).unwrap().count(), 0);
}

#[test]
fn an_unusable_signing_key_stops_the_release_before_the_build() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("release-key"), "no key\n").unwrap();
    let (done, said) = dist(directory.path(), "022", &["--sign-key", "release-key"]);
    assert!(!done && said.contains("is not an SSH key"), "{said}");
    assert!(!directory.path().join("dist").exists());
}

#[test]
fn hadolint_passes_the_containerfile() {
    let lint = format!("'{}' --failure-threshold style Containerfile", peer("hadolint").display());
    assert_eq!(sh(&Path::new(CHECKOUT).join("deploy/container"), &lint), "");
}

#[test]
#[ignore = "needs root, and two minutes"]
fn faults_soak_packages_repeat_their_bytes_and_each_runs_a_cluster() {
    let [first, second] = ["022", "077"].map(packed);
    assert_eq!(sh(first.path(), "cat dist/SHA256SUMS"), sh(second.path(), "cat dist/SHA256SUMS"));
    print!("{}", sh(first.path(), &format!("'{CHECKOUT}/node/tests/it/packages/try.sh' dist")));
}
