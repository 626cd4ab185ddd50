//! Installs what generates and runs clients of the admin API: openapi-generator, and Connect for Python and JavaScript.

use std::path::PathBuf;

use anyhow::{Context, Result};

use super::kit::Kit;
use super::{Peer, conda, node, python};
use crate::run::{self, Cmd};

/// The last three are what openapi-generator's Python client imports.
const PYTHON: &str = "connectrpc==0.13.0 protoc-gen-connectrpc==0.13.0 protoc-gen-py==0.7.0 \
                      openapi-generator-cli==7.26.0 pydantic==2.14.4 python-dateutil==4.0.0 urllib3==2.8.1";
const CONNECT_ES_VERSION: &str = "2.3.0";
const PROTOBUF_ES_VERSION: &str = "2.17.0";
const TYPESCRIPT: &str = "typescript@5.9.3";
const JAVA: &str = "openjdk==21.0.10";

/// Installs `bin/clients-python` and `bin/java`. The generators are in `clients-python/bin` and `clients-node`.
pub fn ensure(kit: &Kit) -> Result<Vec<Peer>> {
    let python = python::environment(kit, "clients-python", PYTHON)?.join("bin/python");
    kit.starter("clients-python", &python, &[])?;
    let mut found = vec![ensure_java(kit)?, ensure_connect_es(kit)?];
    for name in ["connectrpc", "openapi-generator-cli"] {
        found.push(Peer { name, version: python::version(&python, name)?, origin: "PyPI".to_owned() });
    }
    Ok(found)
}

fn ensure_connect_es(kit: &Kit) -> Result<Peer> {
    let (node, _) = node::node(kit)?;
    let specs = [
        format!("@connectrpc/connect@{CONNECT_ES_VERSION}"),
        format!("@connectrpc/connect-node@{CONNECT_ES_VERSION}"),
        format!("@bufbuild/protobuf@{PROTOBUF_ES_VERSION}"),
        format!("@bufbuild/protoc-gen-es@{PROTOBUF_ES_VERSION}"),
        TYPESCRIPT.to_owned(),
    ];
    kit.install("clients-node", &specs.join(" "), |dir| node::npm(dir, &specs, node.parent()))?;
    Ok(Peer { name: "connect-es", version: CONNECT_ES_VERSION.to_owned(), origin: "npm registry".to_owned() })
}

/// Finds Java on PATH, or installs it from conda-forge.
fn ensure_java(kit: &Kit) -> Result<Peer> {
    let name = "java";
    // Java 8, which is too old, has no `--version`.
    let is_usable = |path: &PathBuf| Cmd::new(path).args(["--version"]).read().is_ok();
    let (program, origin) = match run::which(name).filter(is_usable) {
        Some(found) => (found.clone(), format!("system, {}", found.display())),
        None => {
            let conda = conda::program().context("put Java 11 or newer, or micromamba, on PATH")?;
            (
                conda::install(kit, &conda, JAVA, &[])?.join("../lib/jvm/bin/java"),
                "conda-forge, openjdk".to_owned(),
            )
        }
    };
    kit.starter(name, &program, &[])?;
    Ok(Peer { name, version: kit.version(name, "--version")?, origin })
}
