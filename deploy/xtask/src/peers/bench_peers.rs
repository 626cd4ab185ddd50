//! Finds or unpacks the executables that benchmarks compare with. Those that no test needs are installed only for a
//! benchmark.

use anyhow::Result;

use super::Peer;
use super::debian::{self, Program};
use super::kit::Kit;
use super::planning::NGINX;
use super::{lake, python, redis};

const ETCD: Program = Program { name: "etcd", package: "etcd-server", path: "usr/bin/etcd" };
const LITELLM: &str = "litellm[proxy]==1.108.22";

/// Finds or unpacks the executable that the named benchmark compares with. `None` if it compares with none.
pub fn ensure(kit: &Kit, bench: &str) -> Result<Option<Peer>> {
    let (name, (_, origin), version_flag) = match bench {
        "gateway" => (NGINX.name, debian::ensure(kit, &NGINX)?, "-V"),
        "commit" => (ETCD.name, debian::ensure(kit, &ETCD)?, "--version"),
        "budgets" => (redis::NAME, redis::ensure(kit)?, "--version"),
        "analytics" => {
            python::ensure_moto(kit)?;
            return lake::ensure(kit).map(Some);
        }
        "models" => {
            debian::ensure(kit, &NGINX)?;
            return ensure_litellm(kit).map(Some);
        }
        _ => return Ok(None),
    };
    // Starting the executable now shows missing libraries before anything is built. An unpacked package brings no
    // dependencies.
    Ok(Some(Peer { name, version: kit.version(name, version_flag)?, origin }))
}

/// Installs LiteLLM's proxy without starting it. It may contact outside hosts, so it runs only in a network namespace.
pub(super) fn ensure_litellm(kit: &Kit) -> Result<Peer> {
    let name = "litellm";
    let bin = python::environment(kit, name, LITELLM)?.join("bin");
    let interpreter = bin.join("python");
    kit.starter(name, &interpreter, &[&bin.join(name)])?;
    Ok(Peer { name, version: python::version(&interpreter, name)?, origin: "PyPI, litellm".to_owned() })
}
