//! The container image, as an archive of an OCI layout: a layer of Debian's libraries and roots, and one of the binaries.
//!
//! Source: OCI Image Format Specification 1.1.

use std::fs;
use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};

use super::payload::{BINARY, CLIENTS, DOCUMENTS, NOTICES};
use super::release::Release;
use super::runtime::Package;
use super::tree::{self, Tree};
use crate::run::Cmd;

const USER: u32 = 65_532;
const DATA: &str = "var/lib/only1mcp";
/// The user's directories. A new volume takes over the owner and mode of the directory that it is mounted on.
const OWNED: [&str; 4] = ["home/nonroot", "run/only1mcp", DATA, "var/lib/only1mcp-keys"];
const MEDIA: &str = "application/vnd.oci.image";
/// All that is taken of `base-files`: scanners learn from it whose advisories apply.
const OF_BASE_FILES: [&str; 4] =
    ["etc/debian_version", "etc/os-release", "usr/lib/os-release", "usr/share/common-licenses"];

pub fn pack(release: &Release, payload: &Path, runtime: &[Package]) -> Result<()> {
    let layout = Tree::new(release.work.join("image"))?;
    let (mut layers, mut diff_ids) = (Vec::new(), Vec::new());
    let (system, product) = (release.work.join("system.tar"), release.work.join("product.tar"));
    system_layer(release, runtime, &system)?;
    product_layer(release, payload, &product)?;
    for layer in [system, product] {
        diff_ids.push(format!("sha256:{}", tree::sha256(&layer)?));
        layers.push(blob(&layout, &tree::gzip(release, &layer)?, "layer.v1.tar+gzip")?);
    }
    let document = |value: Value, kind: &str| {
        layout.write("next", value.to_string())?;
        blob(&layout, &layout.root.join("next"), kind)
    };
    let config = document(configuration(release, &diff_ids)?, "config.v1+json")?;
    let manifest = json!({
        "schemaVersion": 2, "mediaType": format!("{MEDIA}.manifest.v1+json"), "config": config, "layers": layers,
    });
    let mut manifest = document(manifest, "manifest.v1+json")?;
    if let Some(fields) = manifest.as_object_mut() {
        let names = json!({
            "org.opencontainers.image.ref.name": release.version,
            // What containerd, and Docker on it, call the image when they load it.
            "io.containerd.image.name": format!("docker.io/library/only1mcp:{}", release.version),
        });
        fields.insert("annotations".to_owned(), names);
        fields.insert("platform".to_owned(), json!({ "architecture": release.architecture, "os": "linux" }));
    }
    let index =
        json!({ "schemaVersion": 2, "mediaType": format!("{MEDIA}.index.v1+json"), "manifests": [manifest] });
    layout.write("index.json", index.to_string())?;
    layout.write("oci-layout", r#"{"imageLayoutVersion":"1.0.0"}"#)?;
    layout.settle(release)?;
    let archive = release.made.join(release.stem() + ".oci.tar");
    layout.tar(&archive, 0).args(["--create", "oci-layout", "index.json", "blobs"]).read().map(drop)
}

/// Moves a file among the blobs, and returns its descriptor.
fn blob(layout: &Tree, file: &Path, kind: &str) -> Result<Value> {
    let (digest, size) = (tree::sha256(file)?, fs::metadata(file)?.len());
    fs::rename(file, layout.place(format!("blobs/sha256/{digest}"))?)?;
    Ok(json!({ "mediaType": format!("{MEDIA}.{kind}"), "digest": format!("sha256:{digest}"), "size": size }))
}

fn configuration(release: &Release, diff_ids: &[String]) -> Result<Value> {
    let created = release.rfc_3339()?;
    let history =
        ["Debian's runtime packages", "only1mcp"].map(|what| json!({ "created": created, "comment": what }));
    Ok(json!({
        "created": created,
        "architecture": release.architecture,
        "os": "linux",
        "config": {
            "User": format!("{USER}:{USER}"),
            "Env": ["PATH=/usr/local/bin:/usr/bin", "SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt"],
            "Entrypoint": [format!("/usr/{BINARY}")],
            "Cmd": ["serve", "--config", "/etc/only1mcp/node.yaml"],
            "WorkingDir": format!("/{DATA}"),
            "ExposedPorts": { "7400/tcp": {}, "7401/tcp": {}, "7402/tcp": {} },
            "StopSignal": "SIGTERM",
            "Labels": {
                "org.opencontainers.image.title": "Only1MCP",
                "org.opencontainers.image.version": release.version,
                "org.opencontainers.image.revision": release.commit,
                "org.opencontainers.image.licenses": env!("CARGO_PKG_LICENSE"),
            },
        },
        "rootfs": { "type": "layers", "diff_ids": diff_ids },
        "history": history,
    }))
}

fn system_layer(release: &Release, runtime: &[Package], archive: &Path) -> Result<()> {
    let root = Tree::new(release.work.join("system"))?;
    for package in runtime {
        unpack(release, package, &root)?;
    }
    let triple = format!("{}-linux-gnu", std::env::consts::ARCH);
    // Character sets, which the binary never converts, are half of the C library.
    tree::remove(&root.root.join("usr/lib").join(triple).join("gconv"))?;
    for name in ["lib", "lib64"] {
        // From Debian 13 on the loader lies below /usr, and executables still ask for it here.
        if !root.root.join(name).exists() && root.root.join("usr").join(name).exists() {
            std::os::unix::fs::symlink(format!("usr/{name}"), root.root.join(name))?;
        }
    }
    let user = format!("nonroot:x:{USER}:{USER}::/home/nonroot:/sbin/nologin");
    root.write("etc/passwd", format!("root:x:0:0::/:/sbin/nologin\n{user}\n"))?;
    root.write("etc/group", format!("root:x:0:\nnonroot:x:{USER}:\n"))?;
    root.write("etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")?;
    // A runtime mounts on these, and cannot make them in a root that is read-only.
    for file in ["etc/hosts", "etc/hostname", "etc/resolv.conf"] {
        root.write(file, "")?;
    }
    for directory in ["dev", "etc/only1mcp", "proc", "sys", "tmp"].into_iter().chain(OWNED) {
        Tree::new(root.root.join(directory))?;
    }
    root.settle(release)?;
    let apart = OWNED.into_iter().chain(["tmp"]).map(|directory| format!("--exclude=./{directory}"));
    root.tar(archive, 0).args(apart).args(["--create", "."]).read()?;
    root.tar(archive, 0).args(["--mode=1777", "--append", "./tmp"]).read()?;
    let owned = OWNED.map(|directory| format!("./{directory}"));
    root.tar(archive, USER).args(["--mode=700", "--append"]).args(owned).read().map(drop)
}

/// Takes of a package what works without a shell, and its licence. Scanners find its version in `status.d`.
fn unpack(release: &Release, package: &Package, root: &Tree) -> Result<()> {
    let name = package.field("Package");
    let own = Tree::new(release.work.join("unpacked").join(name))?.root;
    Cmd::new("dpkg-deb").args([Path::new("--extract"), &package.file, &own]).read()?;
    let documents = format!("usr/share/doc/{name}");
    let taken = match name {
        "base-files" => [OF_BASE_FILES.as_slice(), &[&documents]].concat(),
        "ca-certificates" => {
            let roots = own.join("usr/share/ca-certificates");
            let read = |file: &String| Ok(tree::read(&roots.join(file))?.trim().to_owned() + "\n");
            let bundle: String = tree::files(&roots)?.iter().map(read).collect::<Result<_>>()?;
            root.write("etc/ssl/certs/ca-certificates.crt", bundle)?;
            vec![documents.as_str()]
        }
        _ => vec!["."],
    };
    for path in taken {
        root.copy(&own.join(path), path)?;
    }
    let status = package.control.replacen('\n', "\nStatus: install ok installed\n", 1);
    root.write(&format!("var/lib/dpkg/status.d/{name}"), status + "\n")
}

fn product_layer(release: &Release, payload: &Path, archive: &Path) -> Result<()> {
    let root = Tree::new(release.work.join("product"))?;
    for path in [BINARY, CLIENTS, &format!("{DOCUMENTS}/LICENSE"), &format!("{DOCUMENTS}/{NOTICES}")] {
        root.copy(&payload.join(path), &format!("usr/{path}"))?;
    }
    root.settle(release)?;
    root.tar(archive, 0).args(["--create", "usr"]).read().map(drop)
}
