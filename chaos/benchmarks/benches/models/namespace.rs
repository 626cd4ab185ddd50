//! Confines the benchmark to a network namespace that has only `lo`, because LiteLLM may contact outside hosts.

use std::os::unix::process::CommandExt as _;
use std::process::Command;

const ENTERED: &str = "BENCH_IN_NAMESPACE";
/// A proxy has two sockets for each open stream.
const SETUP: &str =
    r#"PATH="$PATH:/usr/sbin:/sbin" ip link set lo up && ulimit -n "$(ulimit -Hn)" && exec "$@""#;

/// Evidence that this process and its children have no interface but `lo`.
pub struct LoopbackOnly(());

/// Restarts this process in a new namespace, and returns there.
pub fn enter() -> LoopbackOnly {
    if std::env::var_os(ENTERED).is_none() {
        let error = Command::new("unshare")
            // As root, nginx would switch to a user that the namespace lacks.
            .args(["--map-user=1000", "--map-group=1000", "--keep-caps", "--net", "sh", "-c", SETUP, "sh"])
            .arg(std::env::current_exe().unwrap())
            .args(std::env::args_os().skip(1))
            .env(ENTERED, "1")
            .exec();
        panic!("cannot run unshare (Debian: apt-get install util-linux iproute2): {error}");
    }
    let devices = std::fs::read_to_string("/proc/self/net/dev").unwrap();
    let names: Vec<&str> = devices.lines().filter_map(|line| Some(line.split_once(':')?.0.trim())).collect();
    assert_eq!(names, ["lo"], "the network namespace has other interfaces");
    LoopbackOnly(())
}
