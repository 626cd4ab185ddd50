//! Finds or installs the executables with which tests check what `only1mcp plan` writes, and the proxies in front of nodes.

use anyhow::Result;

use super::debian::{self, Program};
use super::kit::Kit;
use super::{Peer, python};

const HAPROXY: Program = Program { name: "haproxy", package: "haproxy", path: "usr/sbin/haproxy" };
// Since Debian 12 this package contains the executable itself. Packages such as nginx-light only add modules.
pub const NGINX: Program = Program { name: "nginx", package: "nginx", path: "usr/sbin/nginx" };
/// A parser of Terraform's language. Terraform's provider for AWS has 1.3 GB, so only the soak fetches that.
const HCL: &str = "python-hcl2==7.3.1";

/// Those from Debian's packages. They are fetched one after the other, because apt locks its lists.
pub fn ensure_debian(kit: &Kit) -> Result<Vec<Peer>> {
    let install = |program: &Program| -> Result<Peer> {
        let origin = debian::ensure_with_dependencies(kit, program)?;
        Ok(Peer { name: program.name, version: kit.version(program.name, "-v")?, origin })
    };
    Ok(vec![install(&HAPROXY)?, install(&NGINX)?])
}

/// Those from other registries. `bin/hcl-python` is a Python that can import `hcl2`.
pub fn ensure(kit: &Kit) -> Result<Vec<Peer>> {
    let name = "hcl-python";
    let program = python::environment(kit, name, HCL)?.join("bin").join("python");
    kit.starter(name, &program, &[])?;
    let version = python::version(&program, "python-hcl2")?;
    Ok(vec![Peer { name, version, origin: "PyPI, python-hcl2".to_owned() }])
}
