//! Tells what a server has stored in a home directory from what every start brings back.

use std::path::Path;
use std::{fs, io};

use super::mirror::{UNFINISHED, is_copy, names};
use super::npx::SHARED_PREFIX;

/// A home directory with more entries than this counts as holding data.
const ENTRIES_MAX: usize = 20_000;

/// Whether `home` has anything but temporary files and the launchers' own. What cannot be read counts as such.
pub(crate) fn has_other_files(home: &Path) -> bool {
    let (mut directories, mut seen) = (vec![home.to_owned()], 0);
    while let Some(directory) = directories.pop() {
        let entries = match fs::read_dir(directory) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(_) => return true,
        };
        for (path, found) in
            entries.flatten().filter_map(|entry| Some((entry.path(), entry.metadata().ok()?)))
        {
            seen += 1;
            let may_contain_data = match names(path.strip_prefix(home).unwrap_or(&path)).as_slice() {
                _ if seen > ENTRIES_MAX => return true,
                [".npm" | ".cache" | ".local"] | [".local", "share"] if found.is_dir() => true,
                // A file inside a package.
                [".npm", _, "project", "node_modules", _, .., name]
                | [".npm", "_npx", _, "node_modules", _, .., name]
                    if found.is_file() && !is_copy(&found) && !name.ends_with(UNFINISHED) =>
                {
                    return true;
                }
                [".npm", name, ..] if *name == "_npx" || name.starts_with(SHARED_PREFIX) => found.is_dir(),
                ["tmp" | "uv-environment"] | [".npm", _] | [".cache", "uv"] | [".local", "share", "uv"] => {
                    false
                }
                [name] if name.starts_with("uv-project.") => false,
                _ => return true,
            };
            directories.extend(may_contain_data.then_some(path));
        }
    }
    false
}
