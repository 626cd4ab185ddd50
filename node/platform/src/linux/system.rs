//! The system's files, which every sandboxed process may use.

use std::fs;
use std::path::PathBuf;

/// `/proc/self` stays the first process's directory, so its children cannot read their own.
const READ: &[&str] = &[
    "/bin",
    "/dev/random",
    "/dev/urandom",
    "/lib",
    "/lib32",
    "/lib64",
    "/nix/store",
    "/proc/cpuinfo",
    "/proc/filesystems",
    "/proc/loadavg",
    "/proc/meminfo",
    "/proc/self",
    "/proc/stat",
    "/proc/sys/vm",
    "/proc/uptime",
    "/proc/version",
    "/sbin",
    "/sys/devices/system/cpu",
    "/sys/fs/cgroup",
    "/sys/kernel/mm/transparent_hugepage",
    "/usr",
];

/// The rest of `/etc` may hold the secrets of other software.
const READ_IN_ETC: &[&str] = &[
    "apache2/mime.types",
    "ca-certificates",
    "crypto-policies",
    "debian_version",
    "fonts",
    "gai.conf",
    "gitconfig",
    "group",
    "host.conf",
    "hosts",
    "httpd/conf/mime.types",
    "ld.so.cache",
    "ld.so.preload",
    "localtime",
    "mime.types",
    "npmrc",
    "nsswitch.conf",
    "os-release",
    "passwd",
    "pip.conf",
    "pki/ca-trust",
    "pki/tls/certs",
    "pki/tls/openssl.cnf",
    "protocols",
    "resolv.conf",
    "services",
    "ssl/cert.pem",
    "ssl/certs",
    "ssl/openssl.cnf",
    "timezone",
    "uv",
];

/// Runtimes whose directories in `/etc` have a version in their names.
const VERSIONED_IN_ETC: [&str; 2] = ["java", "python"];

const WRITE: [&str; 3] = ["/dev/full", "/dev/null", "/dev/zero"];

pub(crate) fn readable() -> Vec<PathBuf> {
    let etc = PathBuf::from("/etc");
    let is_runtime = |entry: &fs::DirEntry| {
        let name = entry.file_name();
        VERSIONED_IN_ETC.iter().any(|runtime| name.to_string_lossy().starts_with(runtime))
    };
    let entries = fs::read_dir(&etc).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.filter(is_runtime).map(|entry| entry.path()).collect();
    paths.extend(READ_IN_ETC.iter().map(|name| etc.join(name)));
    paths.extend(READ.iter().map(PathBuf::from));
    paths
}

pub(crate) fn writable() -> Vec<PathBuf> {
    WRITE.iter().map(PathBuf::from).collect()
}
