//! Samples a running node from outside with Linux `perf`, so that the product carries no counters for it.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::common::Guard;

/// What is sampled. Periods are primes, so that samples do not keep step with calls.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Measure {
    /// Units: nanoseconds.
    Time,
    /// A thread wakes another: a futex that had a waiter, or a write to an eventfd.
    WakeUps,
    Syncs,
    /// Found by breakpoints, which slow the node down.
    Allocations,
}

impl Measure {
    pub const ALL: [Self; 4] = [Self::Time, Self::WakeUps, Self::Syncs, Self::Allocations];

    fn flags(self, pid: u32) -> Result<String, String> {
        Ok(match self {
            Self::Time => "-c 997001 -e cpu-clock".to_owned(),
            Self::WakeUps => {
                "-c 13 -e syscalls:sys_exit_futex --filter ret>0 -e syscalls:sys_enter_write --filter count==8".to_owned()
            }
            Self::Syncs => "-c 7 -e syscalls:sys_enter_fdatasync -e syscalls:sys_enter_fsync".to_owned(),
            Self::Allocations => {
                let breakpoints = allocator(pid)?.into_iter().map(|address| format!(" -e mem:{address:#x}:x"));
                format!("-c 211{}", breakpoints.collect::<String>())
            }
        })
    }
}

/// Returns the addresses of the allocator's entries in a process.
fn allocator(pid: u32) -> Result<Vec<u64>, String> {
    const ENTRIES: [&str; 3] = [" mi_malloc_aligned", " mi_zalloc_aligned", " mi_realloc_aligned"];
    let first_number = |line: &str| u64::from_str_radix(line.split([' ', '-']).next()?, 16).ok();
    let program = std::fs::read_link(format!("/proc/{pid}/exe")).unwrap();
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps")).unwrap();
    let base = maps.lines().find(|line| line.ends_with(&*program.to_string_lossy())).and_then(first_number);
    let symbols = output_of(Command::new("nm").arg(program))?;
    let entries = symbols.lines().filter(|line| ENTRIES.iter().any(|entry| line.ends_with(entry)));
    let found: Vec<u64> = entries.filter_map(|line| Some(base? + first_number(line)?)).collect();
    if found.is_empty() { Err("the program has no symbols".to_owned()) } else { Ok(found) }
}

fn output_of(command: &mut Command) -> Result<String, String> {
    let output = command.output().map_err(|error| format!("{:?}: {error}", command.get_program()))?;
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

pub struct Recording {
    process: Guard,
    file: PathBuf,
}

impl Recording {
    pub fn start(measure: Measure, pid: u32, directory: &Path) -> Result<Self, String> {
        output_of(Command::new("perf").arg("version"))?;
        let file = directory.join(format!("{pid}.perf"));
        let process = Guard::start(
            Command::new("perf")
                .args(["record", "--call-graph", "dwarf,49152", "--mmap-pages", "64M", "--no-buildid"])
                .args(["--no-buildid-cache", "--no-bpf-event", "--pid", &pid.to_string()])
                .args(measure.flags(pid)?.split(' '))
                .arg("--output")
                .arg(&file)
                .stdin(Stdio::null())
                .stderr(std::fs::File::create(file.with_extension("log")).unwrap()),
        );
        Ok(Self { process, file })
    }

    /// Ends the recording. Returns its file.
    pub fn end(mut self) -> Result<PathBuf, String> {
        if self.process.ended() {
            return Err(std::fs::read_to_string(self.file.with_extension("log")).unwrap());
        }
        Ok(self.file)
    }
}

/// Reads and removes a recording. Each sample has a weight, and the names of its thread and of its stack's functions.
pub fn samples(file: &Path) -> Result<Vec<(f64, String)>, String> {
    let script = ["script", "--no-inline", "--fields", "comm,period,ip,sym", "--input"];
    let text = output_of(Command::new("perf").args(script).arg(file))?;
    std::fs::remove_file(file).unwrap();
    let sample = |text: &str| {
        let weight = text.trim().lines().next()?.split_whitespace().last()?.parse().ok()?;
        Some((weight, text.to_owned()))
    };
    Ok(text.split("\n\n").filter_map(sample).collect())
}
