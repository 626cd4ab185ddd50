//! The sandbox of a stdio upstream: its validation, its feature level, and what each kernel enforces.

use only1mcp_domain::limits::{ARGUMENT_BYTES_MAX, LIST_MAX, release_24};
use only1mcp_domain::model::{Handling, LandlockAbi, Sandbox, Transport, Upstream};

use crate::apply_records::put_upstream;
use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::at_level;
use crate::policy_bounds::{assert_refused, refusal};

fn sandboxed(sandbox: Sandbox) -> Upstream {
    let transport = Transport::Stdio { command: "npx".to_owned(), args: Vec::new(), env: Default::default() };
    let handling = Handling { sandbox: Some(Box::new(sandbox)), ..Handling::default() };
    Upstream { transport, handling, ..upstream("acme", "files") }
}

#[test]
fn sandbox_needs_level_23_and_a_command() {
    let (before, now) = (at_level(release_24::CONSOLE), at_level(release_24::PROTECTION));
    let record = sandboxed(Sandbox::default());
    assert_refused(&before, record.clone(), "needs feature level 23");
    assert_eq!(refusal(&now, record.clone()), None);
    let remote = Upstream { handling: record.handling, ..upstream("acme", "files") };
    assert_refused(&now, remote, "only to an upstream with a command");
}

#[test]
fn paths_and_ports_are_validated() {
    let world = at_level(release_24::PROTECTION);
    let none = Sandbox::default;
    for (sandbox, why) in [
        (Sandbox { read: vec!["~/docs".into()], ..none() }, "not absolute"),
        (Sandbox { write: vec![String::new()], ..none() }, "is empty"),
        (Sandbox { write: vec!["/a\0".into()], ..none() }, "control character"),
        (Sandbox { read: vec!["/a".into(), "/a".into()], ..none() }, "twice"),
        (Sandbox { connect_ports: vec![0], ..none() }, "from 1 to 65535"),
    ] {
        assert_refused(&world, sandboxed(sandbox), why);
    }
    assert_eq!(refusal(&world, sandboxed(Sandbox { listen_ports: vec![0], ..none() })), None);
    let put = |sandbox| put_upstream(sandboxed(sandbox));
    assert_maximum(&world, 65_535, |n| put(Sandbox { connect_ports: vec![n as u32], ..none() }));
    assert_maximum(&world, LIST_MAX, |n| put(Sandbox { listen_ports: (0..n as u32).collect(), ..none() }));
    assert_maximum(&world, ARGUMENT_BYTES_MAX, |n| put(Sandbox { write: vec!["/".repeat(n)], ..none() }));
    assert_maximum(&world, LIST_MAX, |n| {
        put(Sandbox { read: (0..n).map(|n| format!("/{n}")).collect(), ..none() })
    });
}

#[test]
fn https_is_allowed_unless_denied() {
    let database = Sandbox { connect_ports: vec![5_432], ..Sandbox::default() };
    assert_eq!(database.outbound_ports(), [5_432, 443]);
    assert_eq!(Sandbox { deny_https: true, ..database }.outbound_ports(), [5_432]);
}

#[test]
fn older_kernels_enforce_less() {
    assert!(!LandlockAbi(0).is_available() && LandlockAbi(0).enforced().is_empty());
    assert_eq!(LandlockAbi(2).enforced(), ["files", "process_memory"]);
    assert_eq!(LandlockAbi(8).not_enforced(), ["unix_sockets", "udp_ports"]);
    assert!(LandlockAbi(10).not_enforced().is_empty());
}
