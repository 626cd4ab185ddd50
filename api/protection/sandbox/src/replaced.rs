//! Notices when a file that a sandbox allows is replaced. A Landlock rule holds for the file that existed at the start,
//! so the process cannot open its successor, such as a rotated secret.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use tokio::task::spawn_blocking;
use tokio::time::{Duration, sleep};

use crate::Policy;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const RESOLVER_SETTINGS: &str = "/etc/resolv.conf";

impl Policy {
    /// Returns once a process that has just started with this policy has lost a file.
    pub async fn file_replaced(self) {
        let files = spawn_blocking(move || self.single_files()).await.unwrap_or_default();
        if files.is_empty() {
            return std::future::pending().await;
        }
        loop {
            sleep(CHECK_INTERVAL).await;
            let files = files.clone();
            let check = move || files.iter().any(|(path, old)| identity(path).is_some_and(|new| new != *old));
            if spawn_blocking(check).await.unwrap_or(false) {
                return;
            }
        }
    }

    /// Returns the allowed files that are in no allowed directory.
    fn single_files(&self) -> Vec<(PathBuf, (u64, u64))> {
        let resolver = PathBuf::from(RESOLVER_SETTINGS);
        let named = || self.read.iter().chain(&self.write);
        let directories: Vec<PathBuf> =
            named().flat_map(fs::canonicalize).filter(|path| path.is_dir()).collect();
        let is_single = |path: &&PathBuf| {
            fs::canonicalize(path)
                .is_ok_and(|real| !directories.iter().any(|directory| real.starts_with(directory)))
        };
        let files = named().chain((!self.connect_ports.is_empty()).then_some(&resolver)).filter(is_single);
        files.filter_map(|path| Some((path.clone(), identity(path)?))).collect()
    }
}

fn identity(path: &Path) -> Option<(u64, u64)> {
    fs::metadata(path).ok().map(|file| (file.dev(), file.ino()))
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_rename_outside_the_allowed_directories_counts() {
        let directory = tempfile::tempdir().unwrap();
        let [file, next] = ["token", "next"].map(|name| directory.path().join(name));
        fs::write(&file, "first").unwrap();
        let policy = Policy { read: vec![file.clone()], ..Policy::default() };
        assert!(
            Policy { write: vec![directory.path().to_owned()], ..policy.clone() }.single_files().is_empty()
        );
        let mut replaced = std::pin::pin!(policy.file_replaced());
        for path in [&file, &next] {
            assert!(timeout(CHECK_INTERVAL * 3, &mut replaced).await.is_err());
            fs::write(path, "second").unwrap();
        }
        fs::rename(next, file).unwrap();
        timeout(CHECK_INTERVAL * 3, replaced).await.unwrap();
    }
}
