//! File systems for data directories: a small one that can fill up, and one that can lose unsynced data or break.

use std::path::{Path, PathBuf};
use std::process::Command;

const PAGE_BYTES: u64 = 4_096;
/// The size of a broken disk's image. Everything beyond it answers with an error.
const BROKEN_BYTES: u64 = 16 << 10;

/// Unmounted when dropped.
pub struct Disk {
    at: PathBuf,
    /// The image file of a forgetful disk. `None` for a disk in memory.
    image: Option<PathBuf>,
}

impl Disk {
    /// Mounts a disk in memory of this size.
    pub fn small(at: &Path, bytes: u64) -> Self {
        std::fs::create_dir_all(at).unwrap();
        let size = format!("size={bytes},mode=0700");
        run("mount", &["-t", "tmpfs", "-o", &size, "only1mcp-it", &text(at)]);
        Self { at: at.to_owned(), image: None }
    }

    /// Mounts a file system in the file `image`. Synced data is in that file. Unsynced data stays in memory for as long
    /// as the kernel allows.
    pub fn forgetful(at: &Path, image: &Path, bytes: u64) -> Self {
        std::fs::create_dir_all(at).unwrap();
        std::fs::File::create(image).unwrap().set_len(bytes).unwrap();
        let fixed = ["-q", "-F", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0"];
        run("mkfs.ext4", &[&fixed[..], &[&text(image)]].concat());
        let disk = Self { at: at.to_owned(), image: Some(image.to_owned()) };
        disk.mount();
        std::fs::set_permissions(at, std::os::unix::fs::PermissionsExt::from_mode(0o700)).unwrap();
        run("sync", &["-f", &text(at)]);
        disk
    }

    fn mount(&self) {
        let image = self.image.as_ref().expect("a disk in a file");
        // A long commit interval, so that neither the file system's journal nor file contents are written early.
        run("mount", &["-o", "loop,commit=3600", &text(image), &text(&self.at)]);
    }

    /// Copies the disk's image as a power failure would leave it at this moment. Processes that write there must be
    /// paused.
    pub fn take_snapshot(&self) {
        let image = self.image.as_ref().expect("a disk in a file");
        run("cp", &["--sparse=always", &text(image), &text(&snapshot_of(image))]);
    }

    /// Writes all unsynced data to the disk.
    pub fn sync(&self) {
        run("sync", &["-f", &text(&self.at)]);
    }

    /// Breaks the disk: all reads and writes beyond its first pages fail with EIO, because the image file is truncated
    /// and the loop device is updated.
    pub fn break_down(&self) {
        let image = self.image.as_ref().expect("a disk in a file");
        std::fs::OpenOptions::new().write(true).open(image).unwrap().set_len(BROKEN_BYTES).unwrap();
        let devices =
            Command::new("losetup").args(["-n", "-O", "NAME", "-j", &text(image)]).output().unwrap();
        let devices = String::from_utf8(devices.stdout).unwrap();
        assert!(!devices.trim().is_empty(), "no device over {}", image.display());
        for device in devices.split_whitespace() {
            run("losetup", &["-c", device]);
        }
    }

    /// Replaces the disk's content by the snapshot. No process may use the disk.
    pub fn restore_snapshot(&self) {
        let image = self.image.as_ref().expect("a disk in a file");
        run("umount", &[&text(&self.at)]);
        std::fs::rename(snapshot_of(image), image).unwrap();
        self.mount();
    }

    /// Fills the disk except for `rest` bytes, until [`Disk::free_up`].
    pub fn fill(&self, rest: u64) {
        let stat = rustix::fs::statvfs(&self.at).unwrap();
        let free = stat.f_bavail * stat.f_frsize;
        let file = std::fs::OpenOptions::new().create(true).append(true).open(self.filler()).unwrap();
        let length = file.metadata().unwrap().len();
        // Whole pages. An error is fine, because then others have filled the disk.
        let more = free.saturating_sub(rest) / PAGE_BYTES * PAGE_BYTES;
        if more > 0 {
            let _ = rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), length, more);
        }
    }

    /// Leaves a disk in memory with this many free inodes.
    pub fn limit_inodes(&self, free: u64) {
        let stat = rustix::fs::statvfs(&self.at).unwrap();
        let options = format!("remount,nr_inodes={}", stat.f_files - stat.f_ffree + free);
        run("mount", &["-o", &options, &text(&self.at)]);
    }

    pub fn free_up(&self) {
        std::fs::remove_file(self.filler()).unwrap();
    }

    fn filler(&self) -> PathBuf {
        self.at.join("filler")
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(&self.at).status();
    }
}

fn snapshot_of(image: &Path) -> PathBuf {
    image.with_extension("photograph")
}

fn text(path: &Path) -> String {
    path.to_str().unwrap().to_owned()
}

fn run(program: &str, args: &[&str]) {
    let done = Command::new(program).args(args).output().unwrap();
    let output = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success(), "{program} {}: {output}", args.join(" "));
}
