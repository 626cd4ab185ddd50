//! Installs the executables with which tests check the release workflow, and publish to a registry on loopback.

use anyhow::{Context, Result};

use super::debian::{self, Program};
use super::kit::Kit;
use super::{Peer, conda};

const ACTIONLINT: &str = "actionlint==1.7.12";
const PROGRAMS: [Program; 2] = [
    Program { name: "skopeo", package: "skopeo", path: "usr/bin/skopeo" },
    Program { name: "docker-registry", package: "docker-registry", path: "usr/bin/docker-registry" },
];

pub fn ensure(kit: &Kit) -> Result<Vec<Peer>> {
    let name = "actionlint";
    let (program, origin) =
        conda::find(kit, name, ACTIONLINT)?.context("put actionlint or micromamba on PATH")?;
    kit.starter(name, &program, &[])?;
    let mut found = vec![Peer { name, version: kit.version(name, "-version")?, origin }];
    for program in PROGRAMS {
        let (name, origin) = (program.name, debian::ensure_with_dependencies(kit, &program)?);
        found.push(Peer { name, version: kit.version(name, "--version")?, origin });
    }
    Ok(found)
}
