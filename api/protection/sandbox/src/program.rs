//! Finds what a command needs to read in order to start: its installation, its interpreter's, and what its arguments
//! name.

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use only1mcp_platform::SHARED_DIRECTORIES;

/// The kernel reads no more of a `#!` line.
const SHEBANG_BYTES_MAX: u64 = 256;
/// A command, its interpreter, and the interpreters of that.
const INTERPRETERS_MAX: usize = 4;
const SCRIPT_EXTENSIONS: [&str; 7] = ["cjs", "js", "mjs", "py", "rb", "sh", "ts"];
/// The files that mark the root of a script's project.
const MANIFESTS: [&str; 2] = ["package.json", "pyproject.toml"];

/// The environment in which a command is looked up.
pub(crate) struct Lookup<'a> {
    /// The directories of `PATH`.
    pub(crate) search_path: Vec<PathBuf>,
    pub(crate) user_home: Option<&'a Path>,
}

impl Lookup<'_> {
    /// Returns the paths that `command`, an executable and its arguments, may read.
    pub(crate) fn readable(&self, command: &[OsString]) -> Vec<PathBuf> {
        let mut paths: Vec<PathBuf> =
            self.search_path.iter().filter(|path| path.is_absolute()).cloned().collect();
        let mut next = command.first().and_then(|name| self.find(name));
        for _ in 0..INTERPRETERS_MAX {
            let Some(executable) = next else { break };
            // A virtual environment's `python` is a link into another installation, and needs both.
            let (linked, real) = (executable.parent().map(fs::canonicalize), fs::canonicalize(&executable));
            paths.extend(
                linked.and_then(Result::ok).iter().flat_map(|directory| self.installation(directory)),
            );
            paths.extend(real.iter().filter_map(|real| real.parent()).flat_map(|at| self.installation(at)));
            next = interpreter(&executable).and_then(|name| self.find(&name));
            paths.push(executable);
        }
        for path in command.iter().skip(1).filter_map(named_path).flat_map(fs::canonicalize) {
            let is_script =
                path.extension().is_some_and(|end| SCRIPT_EXTENSIONS.iter().any(|known| end == *known));
            paths.extend(path.parent().filter(|_| is_script).map(|directory| self.project(directory)));
            paths.push(path);
        }
        paths.retain(|path| fs::canonicalize(path).is_ok_and(|real| !self.is_too_broad(&real)));
        paths
    }

    fn find(&self, name: &OsStr) -> Option<PathBuf> {
        if has_slash(name) {
            return std::path::absolute(name).ok();
        }
        self.search_path.iter().map(|directory| directory.join(name)).find(|path| path.is_file())
    }

    /// Returns the directories that an executable in `directory` was installed with.
    fn installation(&self, directory: &Path) -> Vec<PathBuf> {
        let prefix = directory.parent().filter(|_| !directory.iter().any(|part| part == "node_modules"));
        match prefix {
            Some(prefix) if directory.ends_with("bin") && self.is_personal(prefix) => {
                vec![directory.to_owned(), prefix.join("lib")]
            }
            Some(prefix) if directory.ends_with("bin") || directory.ends_with("shims") => {
                vec![directory.to_owned(), prefix.to_owned()]
            }
            Some(_) | None => vec![self.project(directory)],
        }
    }

    /// Whether `prefix` is like `~/.local` or `~/.cargo`, which also hold their user's data and credentials.
    fn is_personal(&self, prefix: &Path) -> bool {
        prefix.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
            && prefix.parent().is_some_and(|parent| self.is_too_broad(parent))
            && !prefix.join("pyvenv.cfg").exists()
    }

    /// Returns the directory from which a script in `directory` imports its modules.
    fn project(&self, directory: &Path) -> PathBuf {
        let ancestors = || directory.ancestors().take_while(|ancestor| !self.is_too_broad(ancestor));
        let packages = ancestors().filter(|ancestor| ancestor.ends_with("node_modules")).last();
        let has_manifest = |ancestor: &&Path| MANIFESTS.iter().any(|name| ancestor.join(name).is_file());
        packages.or_else(|| ancestors().find(has_manifest)).unwrap_or(directory).to_owned()
    }

    /// Whether a directory holds so much else that only a record may allow it.
    fn is_too_broad(&self, path: &Path) -> bool {
        self.user_home.is_some_and(|home| home.starts_with(path))
            || path.parent() == Some(Path::new("/home"))
            || path == Path::new("/home")
            || SHARED_DIRECTORIES.iter().any(|shared| Path::new(shared).starts_with(path))
    }
}

/// Whether `command` names a file relative to the working directory.
pub(crate) fn has_relative_path(command: &[OsString]) -> bool {
    let executable = command.first().filter(|name| has_slash(name)).map(Path::new);
    executable.into_iter().chain(command.iter().skip(1).filter_map(named_path)).any(Path::is_relative)
}

/// Returns the existing path that an argument names, alone or as in `--config=PATH`. A plain word is no path.
fn named_path(argument: &OsString) -> Option<&Path> {
    let argument = argument.to_str()?;
    let value = if argument.starts_with('-') { argument.split_once('=')?.1 } else { argument };
    Some(Path::new(value)).filter(|path| value.contains(['/', '.']) && path.exists())
}

/// Returns the interpreter in a script's `#!` line, looking through `env`.
fn interpreter(script: &Path) -> Option<OsString> {
    let mut start = Vec::new();
    let file = script.is_file().then(|| File::open(script))?.ok()?;
    file.take(SHEBANG_BYTES_MAX).read_to_end(&mut start).ok()?;
    let text = String::from_utf8_lossy(start.strip_prefix(b"#!")?);
    let is_name = |word: &&str| !word.ends_with("/env") && !word.starts_with('-') && !word.contains('=');
    text.lines().next()?.split_whitespace().find(is_name).map(OsString::from)
}

fn has_slash(name: &OsStr) -> bool {
    name.as_encoded_bytes().contains(&b'/')
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates `files` in a home directory, and returns the paths in it that `command` may read. `~` stands for it.
    fn readable(files: &[(&str, &str)], command: &str) -> Vec<String> {
        let directory = tempfile::tempdir().unwrap();
        let home = directory.path().canonicalize().unwrap();
        let expand = |text: &str| text.replace('~', home.to_str().unwrap());
        for (name, content) in files {
            let path = home.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            match content.strip_prefix("-> ") {
                Some(target) => std::os::unix::fs::symlink(expand(target), path).unwrap(),
                None => fs::write(path, expand(content)).unwrap(),
            }
        }
        let lookup = Lookup { search_path: vec![home.join("nvm/v22/bin")], user_home: Some(&home) };
        let command: Vec<OsString> = command.split(' ').map(|word| expand(word).into()).collect();
        let mut paths = lookup.readable(&command);
        paths.sort();
        paths.dedup_by(|inner, outer| inner.starts_with(outer));
        paths.iter().map(|path| path.strip_prefix(&home).unwrap().display().to_string()).collect()
    }

    #[test]
    fn launcher_may_read_its_installation_and_its_interpreters() {
        let node = [("nvm/v22/bin/node", ""), ("tool/node_modules/a/bin/a.js", "#!/usr/bin/env -S node\n")];
        assert_eq!(readable(&node, "~/tool/node_modules/a/bin/a.js"), ["nvm/v22", "tool/node_modules"]);
        let python = [
            ("python/bin/python3", ""),
            ("app/.venv/pyvenv.cfg", ""),
            ("app/.venv/bin/python", "-> ~/python/bin/python3"),
            ("app/.venv/bin/server", "#!~/app/.venv/bin/python\n"),
        ];
        assert_eq!(readable(&python, "~/app/.venv/bin/server"), ["app/.venv", "python"]);
    }

    #[test]
    fn arguments_open_their_files_and_the_projects_of_scripts() {
        let files = [("app/package.json", ""), ("app/dist/main.js", ""), ("conf/a.json", ""), ("docs/a", "")];
        let found = readable(&files, "none ~/app/dist/main.js --config=~/conf/a.json ~/docs ~/missing");
        assert_eq!(found, ["app", "conf/a.json", "docs"]);
    }

    #[test]
    fn home_and_shared_directories_are_never_inferred() {
        let files = [("server.py", ""), ("package.json", ""), (".cargo/bin/tool", ""), ("bin/tool", "")];
        assert_eq!(
            readable(&files, "~/.cargo/bin/tool ~/server.py ~ / /etc /tmp"),
            [".cargo/bin", "server.py"]
        );
        assert_eq!(readable(&files, "~/bin/tool"), ["bin"]);
    }

    #[test]
    fn only_existing_relative_paths_need_the_working_directory() {
        let needs =
            |command: &str| has_relative_path(&command.split(' ').map(OsString::from).collect::<Vec<_>>());
        assert!(needs("./server") && needs("cat Cargo.toml") && needs("server --root=."));
        assert!(!needs("npx -y @scope/server /") && !needs("/bin/ls src"));
    }
}
