//! Installs the FinOps Foundation's validator for FOCUS files. It is large, and only an extended test uses it.

use anyhow::{Context, Result};

use super::kit::Kit;
use super::{Peer, conda, python};
use crate::run::Cmd;

const NAME: &str = "focus-python";
/// The validator needs Python 3.12, and does not work with a newer pyarrow.
const PACKAGES: [&str; 2] = ["focus-validator==2.2.1", "pyarrow<21"];
const INTERPRETER: [&str; 2] = ["python=3.12", "pip"];

/// Installs `bin/focus-python`, which can import `focus_validator`.
pub fn ensure(kit: &Kit) -> Result<Peer> {
    let dir = kit.install(NAME, &PACKAGES.join(" "), |dir| {
        let env = dir.join("env");
        let create = Cmd::new("python3.12").args(["-m", "venv"]).args([&env]).quiet().or_else(|_| {
            Cmd::new(conda::program().context("put python3.12 or micromamba on PATH")?)
                .env("CONDA_PKGS_DIRS", dir.join("cache"))
                .args(["create", "--yes", "--override-channels", "--channel", "conda-forge"])
                .args(INTERPRETER)
                .args(["--prefix"])
                .args([&env])
                .quiet()
        });
        create.context("cannot create an environment with Python 3.12")?;
        Cmd::new(env.join("bin/python"))
            .args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile"])
            .args(PACKAGES)
            .quiet()
            .context("pip could not install the package: is PyPI reachable?")
    })?;
    let python = dir.join("env/bin/python");
    kit.starter(NAME, &python, &[])?;
    let origin = "PyPI, focus-validator".to_owned();
    Ok(Peer { name: NAME, version: python::version(&python, "focus-validator")?, origin })
}
