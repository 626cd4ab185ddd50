//! Installs `compliance-trestle`, which validates OSCAL documents. Only an extended test uses it.

use anyhow::Result;

use super::kit::Kit;
use super::{Peer, python};

const NAME: &str = "trestle";
const PACKAGES: &str = "compliance-trestle==5.2.0";

/// Installs `bin/trestle`.
pub fn ensure(kit: &Kit) -> Result<Peer> {
    let bin = python::environment(kit, NAME, PACKAGES)?.join("bin");
    let python = bin.join("python");
    kit.starter(NAME, &python, &[&bin.join("trestle")])?;
    let origin = "PyPI, compliance-trestle".to_owned();
    Ok(Peer { name: NAME, version: python::version(&python, "compliance-trestle")?, origin })
}
