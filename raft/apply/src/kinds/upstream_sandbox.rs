//! Validates and describes the sandbox of a stdio upstream. Only a node knows where its secrets are, so it leaves them
//! out when it starts the process.

use only1mcp_domain::limits;
use only1mcp_domain::model::{HomeMode, Sandbox, SandboxMode, SessionMode, Transport, Upstream};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;

use crate::json::Object;
use crate::validate::{Check, distinct, ensure, filled, list};

pub(super) fn describe(sandbox: &Sandbox) -> Object {
    Object::new()
        .text("mode", sandbox.mode.name())
        .some_texts("read", &sandbox.read)
        .some_texts("write", &sandbox.write)
        .some_texts("connect_ports", sandbox.connect_ports.iter().map(u32::to_string))
        .some_texts("listen_ports", sandbox.listen_ports.iter().map(u32::to_string))
        .set_flag("deny_https", sandbox.deny_https)
        .optional_number("reset_at_ms", Some(sandbox.reset_at_ms).filter(|at| *at > 0))
        .optional("home", sandbox.home.map(HomeMode::name))
        .set_flag("pass_roots", sandbox.pass_roots)
}

/// Returns the record that makes every node use a new home directory.
pub(super) fn reset(old: &Upstream, now: TimestampMs) -> Result<Upstream, Rejection> {
    ensure(
        old.sandbox_mode() != SandboxMode::Disabled,
        "upstream",
        "has no home directory to reset: only a command in a sandbox has one",
    )?;
    let mut new = Upstream { updated_at: now, ..old.clone() };
    if let Some(sandbox) = &mut new.handling.sandbox {
        // The time names the directory, so it never repeats.
        sandbox.reset_at_ms = now.0.max(sandbox.reset_at_ms.saturating_add(1));
    }
    Ok(new)
}

pub(super) fn check(upstream: &Upstream, sandbox: &Sandbox) -> Check {
    let is_process = matches!(upstream.transport, Transport::Stdio { .. });
    ensure(is_process, "sandbox", "applies only to an upstream with a command")?;
    ensure(
        sandbox.home != Some(HomeMode::Private) || upstream.session_mode == SessionMode::PerSession,
        "sandbox.home",
        "cannot be private if one process serves everybody: choose shared or per_node",
    )?;
    paths("sandbox.read", &sandbox.read)?;
    paths("sandbox.write", &sandbox.write)?;
    ports("sandbox.connect_ports", &sandbox.connect_ports, 1)?;
    // 0 lets the kernel choose the port.
    ports("sandbox.listen_ports", &sandbox.listen_ports, 0)
}

fn paths(field: &str, paths: &[String]) -> Check {
    list(field, paths.len())?;
    for path in paths {
        filled(field, path, limits::ARGUMENT_BYTES_MAX)?;
        ensure(path.starts_with('/'), field, "has a path that is not absolute")?;
    }
    distinct(field, paths)
}

fn ports(field: &str, ports: &[u32], min: u32) -> Check {
    list(field, ports.len())?;
    let is_valid = ports.iter().all(|port| (min..=u32::from(u16::MAX)).contains(port));
    ensure(is_valid, field, &format!("has a port that is not from {min} to 65535"))?;
    distinct(field, ports)
}
