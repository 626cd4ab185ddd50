//! Finds or installs Squid, the proxy for tests of outbound connections.

use anyhow::Result;

use super::Peer;
use super::debian::{self, Program};
use super::kit::Kit;

const SQUID: Program = Program { name: "squid", package: "squid", path: "usr/sbin/squid" };

/// Always unpacks the packages, because tests also need Squid's error pages and its password helper.
pub fn ensure(kit: &Kit) -> Result<Peer> {
    let Program { name, package, path } = SQUID;
    let dir = debian::unpack_with_dependencies(kit, name, &[package, "squid-langpack"])?;
    kit.starter_with_libraries(name, &dir.join(path), &debian::libraries(&dir))?;
    Ok(Peer { name, version: kit.version(name, "-v")?, origin: format!("Debian package {package}") })
}
