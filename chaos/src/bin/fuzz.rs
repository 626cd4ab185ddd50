//! Runs simulated worlds: many seeds, each in its own process, or a single seed again.
//!
//! `fuzz --seeds N [--from SEED] [--minutes M] [--jobs J]` runs seeds until one fails. `fuzz --reproduce SEED` prints
//! the trace of one seed; with `RUST_LOG=only1mcp_chaos=debug` it also prints the ledger records of batches. Both
//! take `--scenario NAME` and `--mutant NAME`. `fuzz --mutants SEEDS` runs every mutant of this build (or those of
//! `--only NAME,NAME`) until it is caught, and prints a table. `--result FILE` also writes the result to that file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicU64, Ordering};

use only1mcp_chaos::{Mutant, Options, Scenario};
use parking_lot::Mutex;

const USAGE: &str = "usage: fuzz --seeds N [--from SEED] [--minutes M] [--jobs J] | --reproduce SEED
       | --mutants SEEDS [--only NAME,NAME]
       [--result FILE]
       [--scenario storm|vote-gate|lease-drift|lease-sleep|regions|staleness|cut-off|rot|alone|migration|flow|failover
                   |clock-jump|cut-log|old-disk|overwritten|disk-stall|models|unreachable|clocks-back|membership|runs]
       [--mutant NAME]";
/// The number of lines shown of a failed world's trace. `--reproduce` shows all.
const SHOWN_LINES: usize = 40;

#[derive(Debug)]
struct Arguments {
    reproduce: Option<u64>,
    mutants: Option<u64>,
    /// The mutants to run.
    only: Vec<&'static str>,
    seeds: u64,
    from: u64,
    minutes: Option<u64>,
    jobs: u64,
    scenario: Scenario,
    mutant: Mutant,
    /// The file to which the result is written too.
    result_file: Option<PathBuf>,
}

fn arguments() -> Option<Arguments> {
    let mut parsed = Arguments {
        reproduce: None,
        mutants: None,
        only: Mutant::names(),
        seeds: 0,
        from: 1,
        minutes: None,
        jobs: std::thread::available_parallelism().map_or(1, |n| u64::try_from(n.get()).unwrap_or(1)),
        scenario: Scenario::default(),
        mutant: Mutant::None,
        result_file: None,
    };
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        let value = words.next()?;
        match word.as_str() {
            "--reproduce" => parsed.reproduce = Some(value.parse().ok()?),
            "--mutants" => parsed.mutants = Some(value.parse().ok()?),
            "--seeds" => parsed.seeds = value.parse().ok()?,
            "--only" => parsed.only = names(&value)?,
            "--from" => parsed.from = value.parse().ok()?,
            "--minutes" => parsed.minutes = Some(value.parse().ok()?),
            "--jobs" => parsed.jobs = value.parse().ok()?,
            "--scenario" => parsed.scenario = Scenario::parse(&value)?,
            "--result" => parsed.result_file = Some(value.into()),
            "--mutant" => parsed.mutant = Mutant::parse(&value)?,
            _ => return None,
        }
    }
    if parsed.minutes.is_some() && parsed.seeds == 0 {
        parsed.seeds = u64::MAX;
    }
    (parsed.reproduce.is_some() || parsed.mutants.is_some() || parsed.seeds > 0).then_some(parsed)
}

/// Parses names of mutants; `None` if this build does not have one of them.
fn names(list: &str) -> Option<Vec<&'static str>> {
    list.split(',').map(|name| Mutant::names().into_iter().find(|mutant| *mutant == name)).collect()
}

fn main() -> ExitCode {
    let Some(arguments) = arguments() else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    match (arguments.reproduce, arguments.mutants) {
        (Some(seed), _) => {
            reproduce(Options { seed, scenario: arguments.scenario, mutant: arguments.mutant })
        }
        (None, Some(seeds)) => mutants(seeds, &arguments),
        (None, None) => fuzz(&arguments),
    }
}

fn reproduce(options: Options) -> ExitCode {
    if std::env::var_os("RUST_LOG").is_some() {
        tracing_subscriber::fmt()
            .with_env_filter(tracing_subscriber::EnvFilter::from_default_env())
            .with_writer(std::io::stderr)
            .without_time()
            .init();
    }
    match only1mcp_chaos::run(options) {
        Ok(report) => {
            print!("{report}");
            if report.passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(why) => {
            println!("VIOLATED panic: {why}");
            println!("seed {} FAILED: {why}", options.seed);
            ExitCode::FAILURE
        }
    }
}

/// Returns the machine's uptime, because the C library's clock is simulated in this binary. Units: seconds.
fn uptime_s() -> u64 {
    let text = std::fs::read_to_string("/proc/uptime").unwrap_or_default();
    text.split('.').next().and_then(|seconds| seconds.parse().ok()).unwrap_or(0)
}

/// The sums over many worlds.
#[derive(Default)]
struct Totals {
    worlds: u64,
    simulated_ms: u64,
    faults: BTreeMap<String, u64>,
    noticed: BTreeMap<String, u64>,
    coincidences: BTreeMap<String, u64>,
}

impl Totals {
    fn add(&mut self, world: &WorldResult) {
        self.worlds = self.worlds.saturating_add(1);
        self.simulated_ms = self.simulated_ms.saturating_add(world.simulated_ms);
        add_counts(&mut self.faults, &world.faults);
        add_counts(&mut self.noticed, &world.noticed);
        add_counts(&mut self.coincidences, &world.coincidences);
    }

    fn text(&self, real_s: u64) -> String {
        let join = |counts: &BTreeMap<String, u64>| {
            let parts: Vec<String> = counts.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
            parts.join(", ")
        };
        let simulated_s = self.simulated_ms / 1_000;
        // A simulated hour per real hour is a simulated second per real second.
        format!(
            "{} worlds held in {real_s} s: {}.{:02} simulated hours, {} simulated hours per real hour; faults: {}; \
             noticed by nodes: {}; met by chance: {}",
            self.worlds,
            simulated_s / 3_600,
            simulated_s % 3_600 / 36,
            simulated_s / real_s.max(1),
            join(&self.faults),
            join(&self.noticed),
            join(&self.coincidences)
        )
    }
}

/// Adds the counts by kind that a world printed.
fn add_counts(sums: &mut BTreeMap<String, u64>, counts: &str) {
    for (kind, count) in counts.split(", ").filter_map(|count| count.rsplit_once(' ')) {
        let sum = sums.entry(kind.to_owned()).or_default();
        *sum = sum.saturating_add(count.parse().unwrap_or(0));
    }
}

/// How often a long run prints its progress. Units: seconds.
const REPORT_EVERY_S: u64 = 60;

fn fuzz(arguments: &Arguments) -> ExitCode {
    let begin = uptime_s();
    let until = arguments.minutes.map(|minutes| begin.saturating_add(minutes.saturating_mul(60)));
    let next = AtomicU64::new(0);
    let last_progress_s = AtomicU64::new(begin);
    let (failed, totals) = (Mutex::new(None), Mutex::new(Totals::default()));
    let run = || loop {
        let number = next.fetch_add(1, Ordering::Relaxed);
        let late = until.is_some_and(|until| uptime_s() >= until);
        if number >= arguments.seeds || late || failed.lock().is_some() {
            return;
        }
        let seed = arguments.from.saturating_add(number);
        match run_world(seed, arguments.scenario, arguments.mutant) {
            Ok(held) => {
                println!("seed {seed}: {}", held.summary);
                let mut totals = totals.lock();
                totals.add(&held);
                let now = uptime_s();
                if now >= last_progress_s.load(Ordering::Relaxed).saturating_add(REPORT_EVERY_S) {
                    last_progress_s.store(now, Ordering::Relaxed);
                    println!("{}", totals.text(now.saturating_sub(begin)));
                }
            }
            Err(end) => {
                failed.lock().get_or_insert((seed, end));
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..arguments.jobs.max(1) {
            scope.spawn(run);
        }
    });
    let text = totals.into_inner().text(uptime_s().saturating_sub(begin));
    println!("{text}");
    if !write_result(arguments.result_file.as_deref(), &text) {
        return ExitCode::FAILURE;
    }
    match failed.into_inner() {
        None => ExitCode::SUCCESS,
        Some((_, end)) => {
            println!("{end}");
            ExitCode::FAILURE
        }
    }
}

/// Writes the result of a run to the file, if one was requested. Returns whether that succeeded.
fn write_result(file: Option<&Path>, text: &str) -> bool {
    let Some(file) = file else { return true };
    let written = std::fs::write(file, format!("{text}\n"));
    if let Err(error) = &written {
        eprintln!("cannot write {}: {error}", file.display());
    }
    written.is_ok()
}

/// An explanation below the table of mutants.
const NOTE: &str = "

`gap-accepted` has four batches on their way, where the product has one: with one, none can overtake another.";

/// Runs seeds with each mutant until it is caught.
fn mutants(seeds: u64, arguments: &Arguments) -> ExitCode {
    let Arguments { only, from, result_file, .. } = arguments;
    let mut table =
        "| mutant | scenario | seeds tried | caught by seed | caught by |\n|---|---|---|---|---|".to_owned();
    println!("{table}");
    let mut all_caught = true;
    for name in only.iter().copied() {
        let Some(mutant) = Mutant::parse(name) else { continue };
        let scenario = Scenario::for_mutant(name);
        let mut tried = 0_u64;
        let caught = (*from..from.saturating_add(seeds)).find_map(|seed| {
            tried = tried.saturating_add(1);
            run_world(seed, scenario, mutant).err().map(|end| (seed, violated_invariants(&end)))
        });
        let place = scenario.name();
        let row = match &caught {
            Some((seed, what)) => format!("| {name} | {place} | {tried} | {seed} | {what} |"),
            None => format!("| {name} | {place} | {tried} | | NOT CAUGHT |"),
        };
        println!("{row}");
        table.push_str(&format!("\n{row}"));
        all_caught &= is_caught_by_invariant(&caught);
    }
    table.push_str(NOTE);
    all_caught &= write_result(result_file.as_deref(), &table);
    if all_caught { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Whether an invariant caught the mutant. An error of the harness itself does not count.
fn is_caught_by_invariant(caught: &Option<(u64, String)>) -> bool {
    caught.as_ref().is_some_and(|(_, what)| !what.is_empty() && !what.contains("the harness"))
}

/// Returns the names of the violated invariants, each once.
fn violated_invariants(end: &str) -> String {
    let mut names: Vec<&str> = Vec::new();
    for line in end.lines().filter_map(|line| line.strip_prefix("VIOLATED ")) {
        let name = line.split(':').next().unwrap_or(line);
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names.join("; ")
}

/// A world in which all invariants held.
struct WorldResult {
    summary: String,
    faults: String,
    noticed: String,
    coincidences: String,
    simulated_ms: u64,
}

/// Runs one world in its own process. Errors: the end of its output.
fn run_world(seed: u64, scenario: Scenario, mutant: Mutant) -> Result<WorldResult, String> {
    let binary = std::env::current_exe().map_err(|error| error.to_string())?;
    let output = Command::new(binary)
        .args(["--reproduce", &seed.to_string()])
        .args(["--scenario", scenario.name(), "--mutant", mutant.name()])
        .output()
        .map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&output.stdout);
    let lines: Vec<&str> = text.lines().collect();
    if output.status.success() {
        let summary = lines.iter().rev().nth(1).copied().unwrap_or_default().to_owned();
        let value_of = |prefix: &str| {
            let value = lines.iter().rev().find_map(|line| line.strip_prefix(prefix));
            value.unwrap_or_default().to_owned()
        };
        let simulated_ms = summary.split(' ').next().and_then(|ms| ms.parse().ok()).unwrap_or(0);
        let (faults, noticed, coincidences) =
            (value_of("faults: "), value_of("noticed: "), value_of("met: "));
        return Ok(WorldResult { faults, noticed, coincidences, simulated_ms, summary });
    }
    let shown: Vec<&str> = lines.iter().rev().take(SHOWN_LINES).rev().copied().collect();
    Err(format!("{}\n{}", shown.join("\n"), String::from_utf8_lossy(&output.stderr)))
}
