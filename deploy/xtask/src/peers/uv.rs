//! Python's package managers, which tests run in the sandbox.

use anyhow::Result;

use super::kit::Kit;
use super::{Peer, python};

const NAME: &str = "uv";
const PACKAGES: &str = "uv==0.14.0 pip==25.2";

/// Installs `bin/uv`, and an environment with `uv`, `uvx` and `pip`.
pub fn ensure(kit: &Kit) -> Result<Peer> {
    let bin = python::environment(kit, NAME, PACKAGES)?.join("bin");
    kit.starter(NAME, &bin.join(NAME), &[])?;
    Ok(Peer {
        name: NAME,
        version: python::version(&bin.join("python"), NAME)?,
        origin: "PyPI, uv".to_owned(),
    })
}
