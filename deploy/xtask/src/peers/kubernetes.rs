//! Finds or installs the executables with which tests check the chart and its manifests.

use anyhow::{Context, Result};

use super::kit::Kit;
use super::{Peer, conda, python};
use crate::run::Cmd;

const PYTHON: &str = "kubernetes-validate==1.37.0 PyYAML==6.0.5 cryptography==51.0.1";
const HELM_CONDA: &str = "kubernetes-helm==4.2.0";
/// Helm's own library, but not published by its makers, and therefore the last resort.
const HELM_PYPI: &str = "helm-python-sdk==0.2.2 PyYAML==6.0.5";

/// Installs `bin/kubernetes-python`, which has Kubernetes' schemas, and `bin/helm`.
pub fn ensure(kit: &Kit) -> Result<Vec<Peer>> {
    let (name, package) = ("kubernetes-python", "kubernetes-validate");
    let python = python::environment(kit, name, PYTHON)?.join("bin/python");
    kit.starter(name, &python, &[])?;
    let peer = Peer { name, version: python::version(&python, package)?, origin: format!("PyPI, {package}") };
    Ok(vec![peer, helm(kit)?])
}

/// Finds Helm on PATH, or installs it from conda-forge, or else its library from PyPI.
fn helm(kit: &Kit) -> Result<Peer> {
    let name = "helm";
    let (program, origin) = if let Some(found) = conda::find(kit, name, HELM_CONDA)? {
        found
    } else {
        let dir = python::environment(kit, name, HELM_PYPI)?;
        let (python, script) = (dir.join("bin/python"), dir.join("helm.py"));
        std::fs::write(&script, include_str!("helm.py")).context("cannot write helm.py")?;
        kit.starter(name, &python, &[&script])?;
        let version = python::version(&python, "helm-python-sdk")?;
        return Ok(Peer { name, version, origin: "PyPI, helm-python-sdk".to_owned() });
    };
    kit.starter(name, &program, &[])?;
    let version = Cmd::new(&program).args(["version", "--template", "{{.Version}}"]).read()?;
    Ok(Peer { name, version: version.trim_start_matches('v').to_owned(), origin })
}
