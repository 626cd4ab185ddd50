//! Starts a run's command, waits for it, and passes signals on to it.

#[cfg(unix)]
pub(super) use unix::{Signals, detach, find_program};
#[cfg(windows)]
pub(super) use windows::{Signals, detach, find_program};

#[cfg(unix)]
mod unix {
    use std::ffi::{OsStr, OsString};
    use std::io;
    use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
    use std::process::{Child, Command};

    use rustix::process::{Pid, Signal, getpgrp, kill_process};

    const FORWARDED: [Signal; 6] =
        [Signal::INT, Signal::QUIT, Signal::TERM, Signal::HUP, Signal::USR1, Signal::USR2];

    /// The signals that this process no longer dies of, so that it can end the run.
    pub(crate) struct Signals(signal_hook::iterator::Signals);

    impl Signals {
        pub(crate) fn catch() -> io::Result<Self> {
            signal_hook::iterator::Signals::new(heeded().into_iter().chain([Signal::CHILD.as_raw()]))
                .map(Self)
        }

        /// Returns the exit status as a shell reports it.
        pub(crate) fn wait_for(&mut self, mut child: Child) -> io::Result<Option<i32>> {
            loop {
                if let Some(status) = child.try_wait()? {
                    return Ok(status.code().or_else(|| status.signal().map(|signal| 128 + signal)));
                }
                for signal in self.0.wait().filter_map(Signal::from_named_raw) {
                    if signal != Signal::CHILD && !is_from_terminal(signal) {
                        // It may have just exited.
                        let _ = kill_process(Pid::from_child(&child), signal);
                    }
                }
            }
        }
    }

    /// The command inherits an ignored signal, as under `nohup`, but not a caught one. Only a shell can report ignored
    /// signals on every system without `unsafe`: it cannot trap them.
    fn heeded() -> Vec<i32> {
        let all = FORWARDED.map(Signal::as_raw);
        let script = all.map(|number| format!("trap 'echo {number}' {number}; kill -{number} $$;")).concat();
        match Command::new("/bin/sh").args(["-c", &script]).env_clear().output() {
            Ok(output) if output.status.success() => {
                String::from_utf8_lossy(&output.stdout).lines().filter_map(|line| line.parse().ok()).collect()
            }
            _ => all.into(),
        }
    }

    /// A terminal sends Ctrl-C to its whole foreground group. Agents quit when they get it twice.
    fn is_from_terminal(signal: Signal) -> bool {
        let foreground = || rustix::termios::tcgetpgrp(std::fs::File::open("/dev/tty").ok()?).ok();
        [Signal::INT, Signal::QUIT].contains(&signal) && foreground() == Some(getpgrp())
    }

    /// Lets a process survive the end of this one's terminal or process group.
    pub(crate) fn detach(command: &mut Command) -> &mut Command {
        command.process_group(0)
    }

    pub(crate) fn find_program(name: &OsStr) -> OsString {
        name.to_owned()
    }
}

#[cfg(windows)]
mod windows {
    use std::ffi::{OsStr, OsString};
    use std::os::windows::process::CommandExt as _;
    use std::path::Path;
    use std::process::{Child, Command};
    use std::{env, io};

    const DETACHED_PROCESS: u32 = 0x8;

    pub(crate) struct Signals;

    impl Signals {
        /// The console sends Ctrl-C to the command too.
        pub(crate) fn catch() -> io::Result<Self> {
            ctrlc::set_handler(|| {}).map(|()| Self).map_err(io::Error::other)
        }

        pub(crate) fn wait_for(&mut self, mut child: Child) -> io::Result<Option<i32>> {
            Ok(child.wait()?.code())
        }
    }

    pub(crate) fn detach(command: &mut Command) -> &mut Command {
        command.creation_flags(DETACHED_PROCESS)
    }

    /// Windows itself finds only `.exe` files, and npm installs an agent as a `.cmd` file beside a script for `sh`.
    pub(crate) fn find_program(name: &OsStr) -> OsString {
        let path = env::var_os("PATH").unwrap_or_default();
        let places: Vec<_> = match Path::new(name).components().count() {
            1 => env::split_paths(&path).map(|directory| directory.join(name)).collect(),
            _ => vec![name.into()],
        };
        let mut files =
            places.iter().flat_map(|place| ["exe", "cmd", "bat"].map(|end| place.with_added_extension(end)));
        files.find(|file| file.is_file()).map_or_else(|| name.to_owned(), Into::into)
    }
}
