//! The bill of materials: the crates in the server and the clients, and the Debian packages that the image adds.
//!
//! Source: CycloneDX 1.6.

use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};

use super::crates::{Crate, Crates, Id, PRODUCT};
use super::payload::BINARY;
use super::release::Release;
use super::runtime::Package;
use super::tree::{self, Tree};
use crate::run::Cmd;

pub fn write(release: &Release, payload: &Path, crates: &Crates, runtime: &[Package]) -> Result<()> {
    let product = (PRODUCT.to_owned(), release.version.clone());
    let libraries = crates.all.iter().filter(|(id, _)| **id != product);
    let mut components: Vec<Value> = libraries.map(|(id, known)| library(id, known)).collect();
    let system = system_of(release, runtime)?;
    for package in runtime {
        components.push(system_package(package, &system)?);
    }
    let needs = |(id, known): (&Id, &Crate)| json!({ "ref": reference(id), "dependsOn": known.needs.iter().map(reference).collect::<Vec<_>>() });
    let bom = json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {
            "timestamp": release.rfc_3339()?,
            "component": {
                "type": "application",
                "bom-ref": reference(&product),
                "name": PRODUCT,
                "version": release.version,
                "licenses": [{ "expression": env!("CARGO_PKG_LICENSE") }],
                "hashes": [hash(&tree::sha256(&payload.join(BINARY))?)],
            },
            "properties": [
                { "name": "only1mcp:commit", "value": release.commit },
                { "name": "only1mcp:rustc", "value": first_line("rustc")? },
                { "name": "only1mcp:cc", "value": first_line("cc")? },
            ],
        },
        "components": components,
        "dependencies": crates.all.iter().map(needs).collect::<Vec<_>>(),
    });
    Tree::new(release.made.clone())?.write(&(release.stem() + ".cdx.json"), format!("{bom:#}\n"))
}

fn first_line(tool: &str) -> Result<String> {
    Ok(Cmd::new(tool).args(["--version"]).read()?.lines().next().unwrap_or_default().to_owned())
}

fn reference((name, version): &Id) -> String {
    format!("{name}@{version}")
}

fn hash(sha256: &str) -> Value {
    json!({ "alg": "SHA-256", "content": sha256 })
}

/// A version as a package URL has it.
fn escaped(version: &str) -> String {
    version.replace('+', "%2B")
}

fn library(id: &Id, known: &Crate) -> Value {
    let (name, version) = id;
    let licences: Vec<Value> = known.licence.iter().map(|licence| json!({ "expression": licence })).collect();
    // The workspace's own crates are in no registry, where a package URL would send scanners.
    let (kind, hashes) = match &known.sha256 {
        Some(sha256) => ("cargo", vec![hash(sha256)]),
        None => ("generic", Vec::new()),
    };
    json!({
        "type": "library", "bom-ref": reference(id), "name": name, "version": version,
        "purl": format!("pkg:{kind}/{name}@{}", escaped(version)), "licenses": licences, "hashes": hashes,
    })
}

/// Returns the name and version of the system that the packages are of, such as `debian` and `12`.
fn system_of(release: &Release, runtime: &[Package]) -> Result<[String; 2]> {
    let unpacked = release.work.join("base-files");
    for package in runtime.iter().filter(|package| package.field("Package") == "base-files") {
        Cmd::new("dpkg-deb").args([Path::new("--extract"), &package.file, &unpacked]).read()?;
    }
    let text = tree::read(&unpacked.join("usr/lib/os-release"))?;
    let value =
        |key| text.lines().find_map(|line| line.strip_prefix(key)).unwrap_or_default().replace('"', "");
    Ok(["ID=", "VERSION_ID="].map(value))
}

fn system_package(package: &Package, [system, release]: &[String; 2]) -> Result<Value> {
    let [name, version, architecture] =
        ["Package", "Version", "Architecture"].map(|name| package.field(name));
    Ok(json!({
        "type": "library", "bom-ref": format!("deb:{name}"), "name": name, "version": version,
        "description": "in the image only",
        "purl": format!("pkg:deb/{system}/{name}@{}?arch={architecture}&distro={system}-{release}", escaped(version)),
        "hashes": [hash(&tree::sha256(&package.file)?)],
    }))
}
