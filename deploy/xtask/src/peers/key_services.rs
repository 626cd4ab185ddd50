//! Installs Vault and SoftHSM, for the extended tests of key providers and secret references.

use anyhow::{Context, Result};

use super::kit::Kit;
use super::{Peer, conda, debian};

const VAULT: &str = "vault==2.0.1";

pub fn ensure_vault(kit: &Kit) -> Result<Peer> {
    let name = "vault";
    let (program, origin) = conda::find(kit, name, VAULT)?.context("put vault or micromamba on PATH")?;
    kit.starter(name, &program, &[])?;
    Ok(Peer { name, version: kit.version(name, "version")?, origin })
}

/// Always unpacks it, so that tests find the library below `.peers/softhsm2`.
pub fn ensure_softhsm(kit: &Kit) -> Result<Peer> {
    let name = "softhsm2-util";
    let dir = debian::unpack_with_dependencies(kit, name, &["softhsm2", "libsofthsm2"])?;
    kit.starter(name, &dir.join("usr/bin").join(name), &[])?;
    Ok(Peer { name, version: kit.version(name, "--version")?, origin: "Debian package softhsm2".to_owned() })
}
