//! The flags of a benchmark: those that all have in common, and its own.

use std::collections::BTreeMap;
use std::time::Duration;

/// A flag of one benchmark: its name, the name of its value, and what it does.
pub type Flag = (&'static str, &'static str, &'static str);

const COMMON: [Flag; 2] = [
    ("--seconds", "N", "measure each row for N seconds (5)"),
    ("--quick", "", "half a second each: only to see that it works"),
];

#[derive(Clone)]
pub struct Args {
    /// How long each row is measured.
    pub measured: Duration,
    /// The time before the measurement of each row.
    pub warm_up: Duration,
    /// The values of the benchmark's own flags.
    pub own: BTreeMap<String, String>,
}

impl Args {
    /// Reads the command line. Anything but the common flags and `flags` ends the program.
    pub fn parse(about: &str, flags: &[Flag]) -> Self {
        let (mut measured, mut own) = (Duration::from_secs(5), BTreeMap::new());
        // The first argument names the benchmark, and cargo adds `--bench`.
        let mut words = std::env::args().skip(2).filter(|word| word != "--bench");
        while let Some(word) = words.next() {
            match word.as_str() {
                "--quick" => measured = Duration::from_millis(500),
                "--seconds" => match words.next().and_then(|text| text.parse().ok()) {
                    Some(seconds @ 1..=600) => measured = Duration::from_secs(seconds),
                    _ => usage(about, flags, "--seconds takes a whole number from 1 to 600"),
                },
                "--help" | "-h" => usage(about, flags, ""),
                name if flags.iter().any(|flag| flag.0 == name) => match words.next() {
                    Some(value) => drop(own.insert(word, value)),
                    None => usage(about, flags, &format!("{name} takes a value")),
                },
                other => usage(about, flags, &format!("`{other}` is not understood")),
            }
        }
        Self { measured, warm_up: (measured / 4).max(Duration::from_millis(250)), own }
    }
}

fn usage(about: &str, flags: &[Flag], problem: &str) -> ! {
    eprintln!("{about}\n");
    for (name, value, help) in COMMON.iter().chain(flags) {
        eprintln!("  {:<18}{help}", format!("{name} {value}"));
    }
    if problem.is_empty() {
        std::process::exit(0);
    }
    eprintln!("\nerror: {problem}");
    std::process::exit(2);
}
