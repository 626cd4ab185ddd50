//! Restricts the current process, and everything that it executes or starts, to a policy.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fs, io};

use only1mcp_domain::model::LandlockAbi;
use only1mcp_platform::SandboxRules;

use crate::Policy;
use crate::layout::create_private;
use crate::program::{Lookup, has_relative_path};
use crate::uv::UvProject;

/// What to execute in the sandbox.
#[derive(Debug, Default)]
pub struct Launch {
    pub command: Vec<OsString>,
    pub variables: Vec<(OsString, PathBuf)>,
    /// Restrictions that may explain a failure of the command.
    pub notes: Vec<String>,
}

impl Launch {
    /// Replaces `~/` at the start of a variable, of an argument, or of an option's value.
    fn expand_tilde(&mut self, home: &Path) {
        for word in &mut self.command {
            let Some((option, rest)) = word.to_str().and_then(|word| word.split_once("~/")) else { continue };
            if option.is_empty() || (option.starts_with('-') && option.ends_with('=')) {
                *word = format!("{option}{}/{rest}", home.display()).into();
            }
        }
        let expanded = |(name, value): (OsString, OsString)| {
            Some((name, home.join(value.to_str()?.strip_prefix("~/")?)))
        };
        self.variables.extend(std::env::vars_os().filter_map(expanded));
    }
}

/// Why a process cannot enter its sandbox. It must not run then.
#[derive(Debug, thiserror::Error)]
pub enum SandboxError {
    #[error(
        "this node has no sandbox: use Linux with Landlock enabled, or set the upstream's sandbox mode to \
         best_effort (SANDBOX_UNAVAILABLE)"
    )]
    Unavailable,
    #[error(
        "cannot use {}: {error}; set sandbox_dir in the node's configuration to a directory that it can write \
         (SANDBOX_HOME_UNUSABLE)",
        path.display()
    )]
    Home { path: PathBuf, error: io::Error },
    #[error("cannot enter the sandbox: {0} (SANDBOX_FAILED)")]
    Failed(String),
}

/// Returns the version of this kernel's Landlock interface. Restricts nothing.
pub fn kernel_abi() -> LandlockAbi {
    LandlockAbi(only1mcp_platform::current().landlock_abi())
}

/// Describes what a sandbox on this kernel refuses although its policy allows it.
pub fn kernel_warning(abi: LandlockAbi) -> Option<&'static str> {
    (abi == LandlockAbi(1)).then_some(
        "on this kernel a sandboxed process cannot move files between directories, as uv does: use Linux 5.19 or \
         newer, or install the server beforehand (SANDBOX_KERNEL_OLD)",
    )
}

impl Policy {
    /// Restricts the calling thread, which must be the only one, for executing `command`.
    pub fn enter(
        &self,
        command: &[OsString],
        can_isolate_shared_memory: bool,
    ) -> Result<Launch, SandboxError> {
        self.enter_on(kernel_abi(), command, can_isolate_shared_memory)
    }

    fn enter_on(
        &self,
        abi: LandlockAbi,
        command: &[OsString],
        can_isolate_shared_memory: bool,
    ) -> Result<Launch, SandboxError> {
        if self.is_required && !abi.is_available() {
            return Err(SandboxError::Unavailable);
        }
        let unusable = |path: &Path, error| SandboxError::Home { path: path.to_owned(), error };
        for directory in self.home.iter().chain(&self.template) {
            create_private(directory).map_err(|error| unusable(directory, error))?;
        }
        if let Some((link, name)) = self.temporary_link().zip(self.home.as_deref().and_then(Path::file_name))
            && let Err(error) = std::os::unix::fs::symlink(Path::new(name).join("tmp"), &link)
            && error.kind() != io::ErrorKind::AlreadyExists
        {
            return Err(unusable(&link, error));
        }
        // Launchers read settings from the working directory, and fail if they find some that they cannot open.
        let working_directory = self.home.as_deref().filter(|_| !has_relative_path(command));
        let mut launch = Launch { command: command.to_vec(), ..Launch::default() };
        launch.notes.extend(kernel_warning(abi).map(str::to_owned));
        if abi.is_available() {
            // In a writable project, an earlier process could have chosen the interpreter, and so what is readable.
            let project = UvProject::of(command, working_directory.unwrap_or(Path::new(".")))
                .filter(|project| !project.overlaps(self.write.iter().chain(&self.home)));
            for path in self.restrict(command, project.as_ref(), can_isolate_shared_memory)? {
                launch.notes.push(format!("the node's own directories are left out of {}", path.display()));
            }
            if let Some((project, home)) = project.zip(self.home.as_ref())
                && let Err(error) = project.redirect(home, &mut launch)
            {
                launch.notes.push(format!("cannot prepare the project for uv: {error}"));
            }
        }
        // Only now, because an earlier process may have left a link there. Nor may that keep this one from starting.
        let _ = self.temporary_directory().map(fs::create_dir_all);
        if let Some((template, home)) = self.template.as_ref().zip(self.home.as_ref())
            && let Err(error) = crate::packages::share(template, home, &mut launch)
        {
            launch.notes.push(format!("cannot share the upstream's installation: {error}"));
        }
        // Only now, so that a link in the home directory cannot make its target readable.
        if let Some(home) = self.home.as_deref().filter(|_| self.expands_tilde) {
            launch.expand_tilde(home);
        }
        if let Some(home) = working_directory {
            std::env::set_current_dir(home).map_err(|error| unusable(home, error))?;
        }
        Ok(launch)
    }

    /// Returns the paths of the policy that were not allowed in full, because they contain the node's files.
    fn restrict(
        &self,
        command: &[OsString],
        project: Option<&UvProject>,
        can_isolate_shared_memory: bool,
    ) -> Result<Vec<PathBuf>, SandboxError> {
        let search_path = std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
        let lookup = Lookup { search_path, user_home: self.user_home.as_deref() };
        let mut installation = if self.home.is_some() { lookup.readable(command) } else { Vec::new() };
        installation
            .extend(project.iter().flat_map(|project| lookup.readable(&[project.interpreter().into()])));
        let rules = SandboxRules {
            read: &self.read,
            write: &self.write,
            installation: &installation,
            protected: &self.protected,
            home: self.home.as_deref(),
            trust_directory: self.trust_directory.as_deref(),
            template: self.template.as_deref(),
            can_isolate_shared_memory,
            connect_ports: &self.connect_ports,
            listen_ports: &self.listen_ports,
        };
        only1mcp_platform::current().enter_sandbox(&rules).map_err(|error| match error.kind() {
            io::ErrorKind::Unsupported => SandboxError::Unavailable,
            _ => SandboxError::Failed(error.to_string()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_landlock_only_an_optional_sandbox_lets_the_process_start() {
        let required = Policy { is_required: true, ..Policy::default() };
        assert!(matches!(required.enter_on(LandlockAbi(0), &[], false), Err(SandboxError::Unavailable)));
        assert!(Policy::default().enter_on(LandlockAbi(0), &[], false).is_ok());
    }

    #[test]
    fn tilde_stands_for_the_home_directory_only_where_a_path_begins() {
        let command = ["~/a", "--db=~/a", "a~/b", "~a"].map(OsString::from).into();
        let mut launch = Launch { command, ..Launch::default() };
        launch.expand_tilde(Path::new("/h"));
        assert_eq!(launch.command, ["/h/a", "--db=/h/a", "a~/b", "~a"]);
    }

    #[test]
    fn first_landlock_version_is_named_as_a_cause() {
        let notes = |abi| {
            std::thread::spawn(move || {
                Policy::default().enter_on(LandlockAbi(abi), &[], false).unwrap().notes
            })
        };
        assert!(notes(1).join().unwrap()[0].contains("Linux 5.19"));
        assert!(notes(2).join().unwrap().is_empty());
    }

    #[test]
    fn link_below_a_writable_directory_opens_nothing_else() {
        let directory = tempfile::tempdir().unwrap();
        let [own, other] = ["own", "other"].map(|name| directory.path().join(name));
        fs::create_dir_all(own.join("real")).unwrap();
        fs::create_dir(&other).unwrap();
        std::os::unix::fs::symlink(&other, own.join("link")).unwrap();
        let write = vec![own.join("link"), own.join("real"), own.clone()];
        let policy = Policy { is_required: true, read: vec![own.join("link")], write, ..Policy::default() };
        let restricted = std::thread::spawn(move || {
            policy.enter(&[], false).unwrap();
            fs::write(own.join("real/new"), "").unwrap();
            assert_eq!(fs::write(other.join("new"), "").unwrap_err().kind(), io::ErrorKind::PermissionDenied);
            assert_eq!(fs::read_dir(&other).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
        });
        restricted.join().unwrap();
    }

    /// Landlock restricts only the calling thread.
    #[test]
    fn query_process_cannot_read_write_or_connect() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("file");
        fs::write(&file, "text").unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let layout =
            crate::Layout { protected: Vec::new(), homes: directory.path().join("homes"), user_home: None };
        let abi = kernel_abi();
        assert!(abi.is_available(), "this test needs a kernel with Landlock");
        let restricted = std::thread::spawn(move || {
            layout.query_policy(Path::new("/proc/self/exe")).enter(&[], false).unwrap();
            assert!(fs::File::open("/proc/self/exe").is_ok());
            assert_eq!(fs::read(&file).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
            assert_eq!(fs::remove_file(&file).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
            let connected = std::net::TcpStream::connect(listener.local_addr().unwrap());
            assert_eq!(connected.is_err(), abi.enforced().contains(&"tcp_ports"));
        });
        restricted.join().unwrap();
    }
}
