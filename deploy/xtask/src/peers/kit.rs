//! The `.peers/` directory: installed executables, the scripts that start them, and the list of their versions. An
//! installation is complete or made anew, and the scripts still work after the checkout has moved.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::Peer;
use crate::run::{Cmd, say};

/// The directory of peers, open for installing.
pub struct Kit {
    dir: PathBuf,
}

impl Kit {
    pub fn open(dir: PathBuf) -> Result<Self> {
        fs::create_dir_all(dir.join("bin")).with_context(|| format!("cannot make {}", dir.display()))?;
        Ok(Self { dir })
    }

    pub fn path(&self, inside: &str) -> PathBuf {
        self.dir.join(inside)
    }

    /// Fills the directory `name` with `install`, unless it exists and was made from the same `recipe`.
    /// A directory whose installation failed or was interrupted is made anew.
    pub fn install(
        &self,
        name: &str,
        recipe: &str,
        install: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<PathBuf> {
        let dir = self.path(name);
        let stamp = dir.join(".made-from");
        if fs::read_to_string(&stamp).is_ok_and(|text| text == recipe) {
            return Ok(dir);
        }
        say(&format!("installing into .peers/{name}: {recipe}"));
        if dir.exists() {
            fs::remove_dir_all(&dir)
                .with_context(|| format!("cannot remove the outdated {}", dir.display()))?;
        }
        fs::create_dir_all(&dir).with_context(|| format!("cannot make {}", dir.display()))?;
        install(&dir)?;
        fs::write(&stamp, recipe).with_context(|| format!("cannot write {}", stamp.display()))?;
        Ok(dir)
    }

    /// Writes the script `bin/NAME`, which starts `program` with `args` and its own arguments.
    /// Paths inside the kit are written relative to it.
    pub fn starter(&self, name: &str, program: &Path, args: &[&Path]) -> Result<()> {
        let args: String = args.iter().map(|arg| format!(" {}", self.quoted(arg))).collect();
        self.script(name, &format!("exec {}{args}", self.quoted(program)))
    }

    /// As `starter`, for an executable whose shared libraries are in directories of the kit.
    pub fn starter_with_libraries(&self, name: &str, program: &Path, libraries: &[PathBuf]) -> Result<()> {
        let libraries: Vec<String> = libraries.iter().map(|directory| self.quoted(directory)).collect();
        self.script(name, &format!("LD_LIBRARY_PATH={} exec {}", libraries.join(":"), self.quoted(program)))
    }

    /// Starts `bin/NAME` with `flag`, and returns the version that it prints on either stream.
    pub fn version(&self, name: &str, flag: &str) -> Result<String> {
        let both = r#"said=$(sh "$0" "$1" 2>&1) && echo "$said" || { echo "$said" >&2; exit 1; }"#;
        let output =
            Cmd::new("sh").args(["-c", both]).args([self.path("bin").join(name)]).args([flag]).read()?;
        Ok(version_in(&output))
    }

    fn script(&self, name: &str, line: &str) -> Result<()> {
        let script =
            format!("#!/bin/sh\nkit=$(cd \"$(dirname \"$0\")/..\" && pwd) || exit 127\n{line} \"$@\"\n");
        let file = self.path("bin").join(name);
        if fs::read_to_string(&file).is_ok_and(|text| text == script) {
            return Ok(());
        }
        fs::write(&file, script).with_context(|| format!("cannot write {}", file.display()))?;
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            fs::set_permissions(&file, fs::Permissions::from_mode(0o755))
                .with_context(|| format!("cannot make {} executable", file.display()))?;
        }
        Ok(())
    }

    fn quoted(&self, path: &Path) -> String {
        match path.strip_prefix(&self.dir) {
            Ok(inside) => format!("\"$kit\"/{}", shell_quoted(&inside.to_string_lossy())),
            Err(_) => shell_quoted(&path.to_string_lossy()),
        }
    }

    /// Writes the file `name`, a list of peers with version and origin.
    pub fn record(&self, name: &str, found: &[Peer]) -> Result<()> {
        let peers: serde_json::Map<String, serde_json::Value> = found
            .iter()
            .map(|peer| {
                let about = serde_json::json!({ "version": peer.version, "origin": peer.origin });
                (peer.name.to_owned(), about)
            })
            .collect();
        let text =
            serde_json::to_string_pretty(&peers).context("the record of peers cannot be written as JSON")?;
        let file = self.path(name);
        fs::write(&file, text + "\n").with_context(|| format!("cannot write {}", file.display()))
    }
}

/// Returns the first version in an executable's output: `nginx version: nginx/1.22.1`, `etcd Version: 3.4.23`,
/// `Redis server v=7.0.15`.
fn version_in(output: &str) -> String {
    let word = |word: &str| {
        let last = word.rsplit(['/', '=']).next().unwrap_or(word).trim_start_matches('v');
        last.starts_with(|first: char| first.is_ascii_digit()).then(|| last.to_owned())
    };
    output.split_whitespace().find_map(word).unwrap_or_else(|| "unknown".to_owned())
}

/// Quotes a text for a shell, in single quotes.
fn shell_quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_is_found_in_program_output() {
        assert_eq!(version_in("nginx version: nginx/1.22.1\nbuilt with OpenSSL 3.0.8"), "1.22.1");
        assert_eq!(version_in("etcd Version: 3.4.23\nGit SHA: Not provided"), "3.4.23");
        assert_eq!(version_in("Redis server v=7.0.15 sha=00000000:0 bits=64"), "7.0.15");
        assert_eq!(version_in("grpcurl v1.9.3"), "1.9.3");
        assert_eq!(version_in("no idea"), "unknown");
    }

    #[test]
    fn starters_use_paths_relative_to_the_kit() {
        let kit = Kit { dir: PathBuf::from("/some where/.peers") };
        assert_eq!(kit.quoted(Path::new("/some where/.peers/node/bin/node")), "\"$kit\"/'node/bin/node'");
        assert_eq!(kit.quoted(Path::new("/usr/bin/it's")), r"'/usr/bin/it'\''s'");
    }
}
