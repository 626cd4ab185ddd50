//! Keeps Linux-only interfaces out of the product, except in `node/platform`. CI compiles for Linux alone, so the
//! compiler would not notice them.

use anyhow::{Context, Result};

use crate::workspace;

/// The Linux implementation, the files that select and describe it, and tools that are not part of the product.
const EXEMPT: [&str; 6] = [
    "chaos/",
    "deploy/",
    "node/platform/src/lib.rs",
    "node/platform/src/linux/",
    "node/platform/src/sandbox.rs",
    "node/platform/src/select.rs",
];

const LINUX_ONLY: &str = r#""/proc" "/proc/ "/sys" "/sys/ "/dev/shm "linux" os::linux landlock:: libc:: socket2::
    ClockId::Boottime .bind_device( .set_quickack( .set_tcp_user_timeout("#;

/// What rustix also offers on macOS, with the same meaning. Read its source before adding an item.
const PORTABLE_RUSTIX: &str = "fs::Access fs::access fs::statvfs io::Errno process::Pid process::Resource \
    process::Rlimit process::Signal process::geteuid process::kill_process_group process::setpriority_process \
    process::setrlimit termios::LocalModes termios::OptionalActions termios::tcgetattr termios::tcsetattr \
    time::ClockId time::clock_gettime fs::sync process::getpgrp process::kill_process termios::tcgetpgrp \
    process::WaitOptions process::test_kill_process_group process::waitpgid";

/// Returns one sentence for each use of an interface that may be missing on other systems.
pub fn broken_rules() -> Result<Vec<String>> {
    let (root, mut broken) = (workspace::root()?, Vec::new());
    for name in workspace::files()?.iter().filter(|name| is_checked(name)) {
        let source =
            std::fs::read_to_string(root.join(name)).with_context(|| format!("cannot read {name}"))?;
        for item in unportable(&source) {
            broken
                .push(format!("{name} uses `{item}`, which is not known to be portable; use node/platform"));
        }
    }
    Ok(broken)
}

fn is_checked(name: &str) -> bool {
    let is_product = name.contains("/src/") && name.ends_with(".rs") && !name.ends_with("tests.rs");
    is_product && !EXEMPT.iter().any(|exempt| name.starts_with(exempt))
}

fn unportable(source: &str) -> Vec<String> {
    let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let code: String = product.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let texts = LINUX_ONLY.split_whitespace().filter(|text| code.contains(text)).map(str::to_owned);
    let items = code.split("rustix::").skip(1).flat_map(named_items);
    let unknown = items.filter(|item| !PORTABLE_RUSTIX.split(' ').any(|known| known == item));
    texts.chain(unknown.map(|item| format!("rustix::{item}"))).collect()
}

/// Expands the `module::item` or `module::{a, b}` at the start of `path`. Any other form yields an unknown item.
fn named_items(path: &str) -> Vec<String> {
    let module = identifier(path);
    let Some(rest) = path.strip_prefix(&format!("{module}::")) else { return vec![module.to_owned()] };
    let items = match rest.strip_prefix('{').and_then(|rest| rest.split_once('}')) {
        Some((group, _)) => group.split(',').map(str::trim).filter(|item| !item.is_empty()).collect(),
        None => vec![rest],
    };
    items.into_iter().map(|item| format!("{module}::{}", identifier(item))).collect()
}

fn identifier(text: &str) -> &str {
    text.split(|character: char| !character.is_alphanumeric() && character != '_').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn linux_paths_and_unlisted_system_calls_are_found() {
        for (source, expected) in [
            (r#"read(format!("/proc/{pid}/stat"))"#, "\"/proc/"),
            (r#"#[cfg(target_os = "linux")]"#, "\"linux\""),
            ("rustix::fs::fallocate(file)", "rustix::fs::fallocate"),
            ("use rustix::process::{\n    Pid,\n    pidfd_open,\n};", "rustix::process::pidfd_open"),
            ("use rustix::thread;", "rustix::thread"),
            ("use rustix::fs::*;", "rustix::fs::"),
        ] {
            assert_eq!(unportable(source), [expected]);
        }
    }

    #[test]
    fn portable_code_comments_and_tests_pass() {
        let source = "use rustix::fs::{Access, access};\nrustix::process::Signal::KILL;\nget(\"/sys_id\");\n\
            // landlock::ABI\n#[cfg(test)]\nmod tests {\n read(\"/proc/self\")";
        assert_eq!(unportable(source), [""; 0]);
    }

    #[test]
    fn product_code_is_checked_including_the_portable_implementation() {
        assert!(is_checked("node/src/confine.rs") && is_checked("node/platform/src/portable.rs"));
        assert!(!is_checked("node/platform/src/linux/host.rs") && !is_checked("node/tests/it/sql.rs"));
    }
}
