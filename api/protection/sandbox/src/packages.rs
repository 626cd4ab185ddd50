//! Shares what `npx` and `uv` have installed for an upstream with the home directories of its users.
//!
//! The installation stays read-only for them, so that no user's process can change another's code. A launcher needs to
//! write its bookkeeping, and some servers keep their data beside their own code, so those files are copied. The
//! dependencies, which take the space, are linked.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde::Deserialize;

/// Where the launchers keep packages, below a home directory.
const DIRECTORIES: [&str; 4] = [".npm/_npx", ".npm/_cacache", ".cache/uv", ".local/share/uv"];
/// The modification time of every copy, which tells it from a file that a process has written.
const COPIED_AT: Duration = Duration::from_secs(1);
/// A home directory with more entries than this counts as holding data.
const ENTRIES_MAX: usize = 20_000;

pub(crate) fn are_installed(template: &Path) -> bool {
    DIRECTORIES.iter().any(|directory| template.join(directory).exists())
}

/// Adds what `home` lacks, and renews outdated copies. Runs inside the sandbox, because both may contain links.
pub(crate) fn share(template: &Path, home: &Path) -> io::Result<()> {
    let installed = DIRECTORIES.iter().filter(|directory| template.join(directory).is_dir());
    installed.into_iter().try_for_each(|directory| share_directory(template, home, Path::new(directory)))
}

fn share_directory(template: &Path, home: &Path, directory: &Path) -> io::Result<()> {
    fs::create_dir_all(home.join(directory))?;
    for entry in fs::read_dir(template.join(directory))? {
        let entry = entry?;
        let (source, relative) = (entry.path(), directory.join(entry.file_name()));
        // The launcher may be removing its temporary files meanwhile.
        let Ok(found) = entry.metadata() else { continue };
        let target = home.join(&relative);
        let result = if found.is_symlink() {
            symlink(fs::read_link(&source)?, target)
        } else if is_linked(template, &relative, &found) {
            symlink(source, target)
        } else if found.is_dir() {
            share_directory(template, home, &relative)
        } else if found.is_file() {
            copy(&source, &found, &target)
        } else {
            Ok(())
        };
        match result {
            Err(error) if matches!(error.kind(), io::ErrorKind::AlreadyExists | io::ErrorKind::NotFound) => {}
            other => other?,
        }
    }
    Ok(())
}

fn is_linked(template: &Path, relative: &Path, found: &Metadata) -> bool {
    match names(relative).as_slice() {
        [".npm", "_cacache", "content-v2", ..] => found.is_file(),
        [".npm", "_npx", project, "node_modules", package @ ..] => {
            let is_package = match package {
                [name] => !name.starts_with(['.', '@']),
                [scope, _] => scope.starts_with('@'),
                _ => false,
            };
            is_package && !is_requested(&template.join(".npm/_npx").join(project), &package.join("/"))
        }
        [".cache", "uv", store, _] => store.starts_with("archive-"),
        [".local", "share", "uv", "python", name] => !name.starts_with('.'),
        _ => false,
    }
}

/// Whether the command line of `npx` names the package, which is the server itself.
fn is_requested(project: &Path, package: &str) -> bool {
    #[derive(Deserialize)]
    struct Manifest {
        dependencies: serde_json::Map<String, serde_json::Value>,
    }
    let manifest = fs::read(project.join("package.json")).unwrap_or_default();
    serde_json::from_slice(&manifest)
        .is_ok_and(|manifest: Manifest| manifest.dependencies.contains_key(package))
}

/// Never replaces a file that a process has written.
fn copy(source: &Path, found: &Metadata, target: &Path) -> io::Result<()> {
    let is_outdated = |old: &Metadata| {
        is_copy(old) && (old.ctime(), old.ctime_nsec()) < (found.ctime(), found.ctime_nsec())
    };
    if target.symlink_metadata().is_ok_and(|old| !is_outdated(&old)) {
        return Ok(());
    }
    // Another process of the same user may be starting.
    let next = target.with_added_extension(format!("{}.copying", std::process::id()));
    fs::copy(source, &next)?;
    File::open(&next)?.set_modified(SystemTime::UNIX_EPOCH + COPIED_AT)?;
    fs::rename(next, target)
}

fn is_copy(found: &Metadata) -> bool {
    found.modified().is_ok_and(|at| at == SystemTime::UNIX_EPOCH + COPIED_AT)
}

/// Whether `home` has anything that a new start would not bring back. What cannot be read counts as such.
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
                [".npm", "_npx", _, "node_modules", package, .., name]
                    if found.is_file()
                        && !is_copy(&found)
                        && *package != ".bin"
                        && !name.ends_with(".copying") =>
                {
                    return true;
                }
                [".npm", "_npx", ..] => found.is_dir(),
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

fn names(path: &Path) -> Vec<&str> {
    path.iter().map(|name| OsStr::to_str(name).unwrap_or_default()).collect()
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    const MODULES: &str = ".npm/_npx/1a2b/node_modules";

    fn write(root: &Path, path: &str, text: &str) {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    }

    fn installed() -> (tempfile::TempDir, PathBuf, PathBuf) {
        let directory = tempfile::tempdir().unwrap();
        let (template, home) = (directory.path().join("template"), directory.path().join("home"));
        write(&template, ".npm/_npx/1a2b/package.json", r#"{"dependencies": {"@mcp/memory": "1"}}"#);
        for file in ["@mcp/memory/dist/index.js", "@mcp/sdk/index.js", "zod/index.js"] {
            write(&template, &format!("{MODULES}/{file}"), "1");
        }
        write(&template, ".cache/uv/archive-v0/x/lib/server.py", "1");
        write(&template, ".cache/browser/cookies", "1");
        share(&template, &home).unwrap();
        (directory, template, home)
    }

    #[test]
    fn server_is_copied_and_its_dependencies_are_linked() {
        let (_directory, _, home) = installed();
        let is_link = |path: &str| home.join(path).symlink_metadata().unwrap().is_symlink();
        assert!(!is_link(&format!("{MODULES}/@mcp/memory")));
        assert!(is_link(&format!("{MODULES}/@mcp/sdk")) && is_link(&format!("{MODULES}/zod")));
        assert!(is_link(".cache/uv/archive-v0/x"));
        assert!(!home.join(".cache/browser").exists());
    }

    #[test]
    fn update_renews_the_code_and_keeps_what_the_server_wrote() {
        let (_directory, template, home) = installed();
        let (code, data) =
            (format!("{MODULES}/@mcp/memory/dist/index.js"), format!("{MODULES}/@mcp/memory/notes"));
        write(&home, &data, "mine");
        // The kernel's file times advance in ticks.
        std::thread::sleep(Duration::from_millis(20));
        write(&template, &code, "2");
        write(&template, &data, "empty");
        share(&template, &home).unwrap();
        assert_eq!([code, data].map(|path| fs::read_to_string(home.join(path)).unwrap()), ["2", "mine"]);
    }

    #[test]
    fn only_what_a_server_stores_is_data() {
        let has_data_after = |path: &str| {
            let (_directory, _, home) = installed();
            write(&home, path, "new");
            has_other_files(&home)
        };
        let lock = format!("{MODULES}/.package-lock.json");
        for path in ["tmp/a", ".npm/_logs/a.log", ".cache/uv/simple/a", ".npm/_npx/1a2b/package.json", &lock]
        {
            assert!(!has_data_after(path), "{path}");
        }
        let (beside, changed) =
            (format!("{MODULES}/@mcp/memory/notes"), format!("{MODULES}/@mcp/memory/dist/index.js"));
        for path in ["notes", ".cache/browser/cookies", ".local/share/app/db", &beside, &changed] {
            assert!(has_data_after(path), "{path}");
        }
    }
}
