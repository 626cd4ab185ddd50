//! Gives a process its own `/dev/shm`, where the C library keeps semaphores and shared memory. Landlock could only open
//! the host's, with the data of every other process of this user.

use std::os::unix::fs::MetadataExt as _;
use std::{fs, io};

use rustix::mount::{MountFlags, mount};
use rustix::process::{getegid, geteuid};
use rustix::thread::UnshareFlags;

pub(super) const DIRECTORY: &str = "/dev/shm";

/// Returns the bytes in the directory of a process that has its own.
pub(super) fn used_by(id: u32) -> Option<u64> {
    let path = format!("/proc/{id}/root{DIRECTORY}");
    let is_own = fs::metadata(&path).ok()?.dev() != fs::metadata(DIRECTORY).ok()?.dev();
    let usage = rustix::fs::statvfs(path).ok().filter(|_| is_own)?;
    Some(usage.f_blocks.saturating_sub(usage.f_bfree).saturating_mul(usage.f_frsize))
}

pub(super) fn isolate() -> io::Result<()> {
    let (user, group) = (geteuid().as_raw(), getegid().as_raw());
    // With a new user namespace this needs no privileges, and no mount propagates back to the host.
    #[expect(deprecated, reason = "only unsharing the table of file descriptors is unsound")]
    rustix::thread::unshare(UnshareFlags::NEWUSER | UnshareFlags::NEWNS)?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("{group} {group} 1"))?;
    let flags = MountFlags::NOSUID | MountFlags::NODEV;
    Ok(mount("tmpfs", DIRECTORY, "tmpfs", flags, c"size=256m,nr_inodes=16k,mode=700")?)
}
