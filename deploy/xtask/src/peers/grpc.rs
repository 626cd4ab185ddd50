//! Installs the clients with which an extended test runs the examples of the admin API's guide.

use anyhow::{Context, Result};

use super::kit::Kit;
use super::{Peer, conda, python};

const PACKAGES: &str = "grpcio-tools==1.86.0 grpcio-status==1.86.0 openapi-spec-validator==0.9.0";
const GRPCURL: &str = "grpcurl==1.9.3";

/// Installs `bin/grpc-python`, which can generate and run gRPC stubs, and validate OpenAPI documents.
pub fn ensure_python(kit: &Kit) -> Result<Peer> {
    let name = "grpc-python";
    let python = python::environment(kit, name, PACKAGES)?.join("bin/python");
    kit.starter(name, &python, &[])?;
    Ok(Peer {
        name,
        version: python::version(&python, "grpcio-tools")?,
        origin: "PyPI, grpcio-tools".to_owned(),
    })
}

/// Finds grpcurl on PATH, or installs it from conda-forge.
pub fn ensure_grpcurl(kit: &Kit) -> Result<Peer> {
    let name = "grpcurl";
    let (program, origin) = conda::find(kit, name, GRPCURL)?.context("put grpcurl or micromamba on PATH")?;
    kit.starter(name, &program, &[])?;
    Ok(Peer { name, version: kit.version(name, "-version")?, origin })
}
