//! Installs Presidio's analyzer. It is large, and only an extended test uses it.

use anyhow::{Context, Result};

use super::kit::Kit;
use super::{Peer, conda, python};
use crate::run::Cmd;

const NAME: &str = "presidio-python";
const PACKAGES: &str = "presidio-analyzer==2.2.366 spacy==3.8.21";
/// spaCy's models are not on PyPI.
const MODEL_PACKAGE: &str = "spacy-model-en_core_web_sm==3.8.0";
const MODEL_PATH: &str = "en_core_web_sm/en_core_web_sm-3.8.0";

/// Installs `bin/presidio-python`, which can import `presidio_analyzer`, and an English model in `spacy/model`.
pub fn ensure(kit: &Kit) -> Result<Peer> {
    kit.install("spacy", MODEL_PACKAGE, |dir| {
        let env = dir.join("env");
        Cmd::new(conda::program().context("put micromamba on PATH")?)
            .env("CONDA_PKGS_DIRS", dir.join("cache"))
            .args(["create", "--yes", "--no-deps", "--override-channels", "--channel", "conda-forge"])
            .args([MODEL_PACKAGE, "--prefix"])
            .args([&env])
            .quiet()
            .context("cannot install spaCy's model from conda-forge")?;
        // In an environment without Python, the place of a package's modules depends on the installer.
        let places = [env.join(MODEL_PATH), env.join("site-packages").join(MODEL_PATH)];
        let model = places.iter().find(|place| place.is_dir()).context("the package holds no model")?;
        std::fs::rename(model, dir.join("model")).context("cannot move spaCy's model")
    })?;
    let python = python::environment(kit, NAME, PACKAGES)?.join("bin/python");
    kit.starter(NAME, &python, &[])?;
    let origin = "PyPI, presidio-analyzer".to_owned();
    Ok(Peer { name: NAME, version: python::version(&python, "presidio-analyzer")?, origin })
}
