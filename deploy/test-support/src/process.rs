//! Starts and ends other processes, and reads their CPU time and memory from the kernel.

#![allow(clippy::disallowed_types, reason = "a process ends in real time")]

use std::net::TcpListener;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

/// The kernel's USER_HZ: the unit of CPU time in /proc, 100 on every Linux architecture that Rust's std supports here.
const TICKS_PER_SECOND: f64 = 100.0;
const END_WITHIN: Duration = Duration::from_secs(20);

/// A process that ends when its guard is dropped: by SIGTERM, and if that is not enough, by SIGKILL.
pub struct Guard(Child);

impl Guard {
    pub fn start(command: &mut Command) -> Self {
        let child = command.spawn();
        Self(child.unwrap_or_else(|error| panic!("cannot start {command:?}: {error}")))
    }

    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    pub fn ended(&mut self) -> bool {
        !matches!(self.0.try_wait(), Ok(None))
    }

    /// Returns the process, for access to its standard streams.
    pub fn child(&mut self) -> &mut Child {
        &mut self.0
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _ = Command::new("kill").args(["-TERM", &self.0.id().to_string()]).status();
        let until = Instant::now() + END_WITHIN;
        while Instant::now() < until {
            if self.ended() {
                return;
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns the CPU time of these processes so far, user and system together.
pub fn cpu(pids: &[u32]) -> Duration {
    let ticks: f64 = pids.iter().map(|pid| ticks(*pid).unwrap_or(0.0)).sum();
    Duration::from_secs_f64(ticks / TICKS_PER_SECOND)
}

fn ticks(pid: u32) -> Option<f64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The program's name, in brackets, may hold spaces; user and system time are the 12th and 13th field after it.
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11);
    let (user, system) = (fields.next()?, fields.next()?);
    Some(user.parse::<f64>().ok()? + system.parse::<f64>().ok()?)
}

/// Returns the resident memory of a process. Units: MiB.
pub fn memory_mib(pid: u32) -> Option<f64> {
    status_mib(pid, "VmRSS:")
}

/// Returns a size from the status of a process.
pub fn status_mib(pid: u32, field: &str) -> Option<f64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(field))?;
    Some(line.split_whitespace().next()?.parse::<f64>().ok()? / 1_024.0)
}

/// Returns the first of `count` consecutive free ports.
pub fn pick_ports(count: u16) -> u16 {
    let from = u16::try_from(std::process::id() % 8_000).unwrap_or(0) + 20_000;
    (from..32_000)
        .step_by(usize::from(count))
        .find(|first| (*first..first + count).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok()))
        .unwrap_or_else(|| panic!("no {count} free ports in a row from {from}"))
}
