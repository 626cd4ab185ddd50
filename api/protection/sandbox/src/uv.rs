//! Lets `uv run` start a project that the sandbox may only read. By default it writes `.venv` and `uv.lock` there.

use std::ffi::OsString;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::Launch;

/// The project of a `uv run` command.
pub(crate) struct UvProject {
    directory: PathBuf,
}

impl UvProject {
    /// `working_directory` is the one in which `command` starts.
    pub(crate) fn of(command: &[OsString], working_directory: &Path) -> Option<Self> {
        let has = |word: &str| command.iter().any(|argument| argument == word);
        let is_configured =
            ["UV_PROJECT", "UV_PROJECT_ENVIRONMENT"].iter().any(|name| std::env::var_os(name).is_some());
        if !Path::new(command.first()?).ends_with("uv") || !has("run") || has("--no-project") || is_configured
        {
            return None;
        }
        let value = |name| option(command, name).map(|(_, value)| value);
        let base = working_directory.join(value("--directory").unwrap_or_default());
        let script = || command.iter().filter_map(|word| word.to_str()).find(|word| word.ends_with(".py"));
        let start = base.join(value("--project").or_else(script).unwrap_or_default()).canonicalize().ok()?;
        let directory = start.ancestors().find(|directory| directory.join("pyproject.toml").is_file())?;
        Some(Self { directory: directory.to_owned() })
    }

    /// Whether the project's environment is below one of `paths`, or contains one.
    pub(crate) fn overlaps<'p>(&self, paths: impl Iterator<Item = &'p PathBuf>) -> bool {
        let environment = self.directory.join(".venv");
        paths
            .flat_map(fs::canonicalize)
            .any(|path| environment.starts_with(&path) || path.starts_with(&environment))
    }

    /// The interpreter of the project's own environment, which need not exist.
    pub(crate) fn interpreter(&self) -> PathBuf {
        self.directory.join(".venv/bin/python")
    }

    /// Moves what `uv` has to create into `home`. Runs inside the sandbox, because `home` may contain links.
    pub(crate) fn redirect(&self, home: &Path, launch: &mut Launch) -> io::Result<()> {
        // The lock file of a workspace is in its root.
        if let Some(root) = self.directory.ancestors().find(|directory| directory.join("uv.lock").exists()) {
            if !root.join(".venv").exists() {
                launch.variables.push(("UV_PROJECT_ENVIRONMENT".into(), home.join("uv-environment")));
            }
            return Ok(());
        }
        if launch.command.iter().any(|word| word == "--no-sync") {
            return Ok(());
        }
        // No setting moves the lock file, so `uv` gets a directory of links to the project's files.
        let name = crate::layout::short_digest(&self.directory.to_string_lossy());
        let mirror = home.join(format!("uv-project.{name}"));
        fs::create_dir_all(&mirror)?;
        for entry in fs::read_dir(&self.directory)?.flatten().filter(|entry| entry.file_name() != ".venv") {
            match symlink(entry.path(), mirror.join(entry.file_name())) {
                Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
                Ok(()) | Err(_) => {}
            }
        }
        if let Some((words, _)) = option(&launch.command, "--project") {
            launch.command.splice(words, ["--project".into(), mirror.clone().into()]);
        }
        launch.variables.push(("UV_PROJECT".into(), mirror));
        Ok(())
    }
}

/// Returns the position and value of the first `NAME VALUE` or `NAME=VALUE` before a script's own arguments.
fn option<'c>(command: &'c [OsString], name: &str) -> Option<(std::ops::Range<usize>, &'c str)> {
    let own = command.iter().map_while(|word| word.to_str().filter(|word| !word.ends_with(".py")));
    own.enumerate().find_map(|(at, word)| match word.strip_prefix(name)? {
        "" => Some((at..at + 2, command.get(at + 1)?.to_str()?)),
        rest => Some((at..at + 1, rest.strip_prefix('=')?)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_project_lacks_moves_to_the_home_directory() {
        let directory = tempfile::tempdir().unwrap();
        let (root, app) = (directory.path(), directory.path().join("app"));
        fs::create_dir(&app).unwrap();
        let add = |name| fs::write(app.join(name), "").unwrap();
        let variable = |command: &str| {
            let mut launch =
                Launch { command: command.split(' ').map(OsString::from).collect(), ..Launch::default() };
            UvProject::of(&launch.command, root)?.redirect(&root.join("home"), &mut launch).unwrap();
            assert!(!launch.command.contains(&"--project=app".into()));
            launch.variables.pop().map(|(name, _)| name)
        };
        add("pyproject.toml");
        add("a.py");
        for command in
            ["uv run app/a.py --project x", "/bin/uv --directory app run a.py", "uv run --project=app a"]
        {
            assert_eq!(variable(command), Some("UV_PROJECT".into()), "{command}");
        }
        assert_eq!(variable("uv run --no-project app/a.py").or(variable("python run app/a.py")), None);
        add("uv.lock");
        assert_eq!(variable("uv run app/a.py"), Some("UV_PROJECT_ENVIRONMENT".into()));
        add(".venv");
        assert_eq!(variable("uv run app/a.py"), None);
    }
}
