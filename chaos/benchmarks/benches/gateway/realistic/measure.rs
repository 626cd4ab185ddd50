//! Runs the selected rows. Each has new nodes, which take turns with nginx, so that a busy machine disturbs all alike.

use std::hint::black_box;
use std::sync::Arc;
use std::time::Instant;

use only1mcp_domain::hash::Sha3;

use super::report;
use super::route::{Round, Route, Setup};
use super::upstream::{self, Documents};
use crate::common::{Args, temp_dir};
use crate::gateway::perf::{Measure, Recording};
use crate::gateway::production::certificate;

#[derive(Clone, Copy)]
struct Row {
    name: &'static str,
    result_bytes: usize,
    is_inspected: bool,
    more_rules: usize,
}

const ROWS: [Row; 5] = [
    Row { name: "2kb", result_bytes: 2_000, is_inspected: true, more_rules: 0 },
    Row { name: "50kb", result_bytes: 50_000, is_inspected: true, more_rules: 0 },
    Row { name: "1mb", result_bytes: 1_000_000, is_inspected: true, more_rules: 0 },
    Row { name: "1mb-uninspected", result_bytes: 1_000_000, is_inspected: false, more_rules: 0 },
    Row { name: "1mb-100-rules", result_bytes: 1_000_000, is_inspected: true, more_rules: 100 },
];

pub struct Plan {
    args: Args,
    rows: Vec<Row>,
    /// Names and paths. Ratios are relative to the first.
    builds: Vec<(String, String)>,
    clients: Vec<usize>,
    rounds: usize,
}

impl Plan {
    /// Errors: what is wrong with the flags.
    pub fn new(args: &Args, clients: Vec<usize>, rounds: usize) -> Result<Self, String> {
        let named = |name: &str| {
            let row = ROWS.into_iter().find(|row| row.name == name);
            row.ok_or_else(|| format!("--rows takes some of {}", ROWS.map(|row| row.name).join(",")))
        };
        let rows: Vec<Row> = match args.own.get("--rows") {
            Some(list) => list.split(',').map(named).collect::<Result<_, _>>()?,
            None => ROWS.to_vec(),
        };
        if clients.contains(&0) {
            return Err("--clients takes positive numbers".to_owned());
        }
        if args.own.contains_key("--perf") && rows.len() * clients.len() > 1 {
            return Err("--perf profiles one row: select it with --rows and --clients".to_owned());
        }
        let mut builds =
            Vec::from_iter(args.own.get("--before").map(|path| ("before".to_owned(), path.clone())));
        match args.own.get("--programs") {
            Some(list) => builds.extend(list.split(',').map(|path| (path.to_owned(), path.to_owned()))),
            None => builds.push(("1 node".to_owned(), crate::gateway::program(args).to_owned())),
        }
        Ok(Self { args: args.clone(), rows, builds, clients, rounds: rounds.max(1) })
    }

    pub async fn run(&self) {
        println!(
            "The realistic call: {} × {:?} for each line.\n{}",
            self.rounds,
            self.args.measured,
            report::LEGEND
        );
        if cfg!(debug_assertions) {
            println!("note: the benchmark is not optimized, so it overstates the digests' share");
        }
        for row in &self.rows {
            Box::pin(self.run_row(*row)).await;
        }
        println!("\nVerified the answers, and each node's seals, charges and inspection.");
    }

    async fn run_row(&self, Row { name, result_bytes, is_inspected, more_rules }: Row) {
        eprintln!("{name} …");
        let (temporary, documents) = (temp_dir(), Arc::new(Documents::new(result_bytes)));
        let directory = temporary.path();
        let (acceptor, tls) = certificate(directory);
        let upstream = upstream::start(acceptor, documents.clone()).await;
        let setup = Setup { directory, tls, upstream, documents, is_inspected, more_rules };
        let mut routes = vec![Route::nginx(&setup).await];
        for (number, (name, program)) in self.builds.iter().enumerate() {
            routes.push(Route::node(&setup, name, program, &directory.join(number.to_string())).await);
        }
        for route in &mut routes {
            route.verify_answers().await;
        }
        for &clients in &self.clients {
            let mut lines: Vec<(&str, Vec<Round>)> =
                routes.iter().map(|route| (route.name, Vec::new())).collect();
            let mut digests_us = Vec::new();
            for round in 0..self.rounds {
                // The order rotates, so that no route is always the first.
                for turn in 0..routes.len() {
                    let at = (round + turn) % routes.len();
                    lines[at].1.push(routes[at].round(clients, &self.args).await);
                }
                digests_us.push(digest_us(&setup.documents));
            }
            println!("\n{name}, {clients} clients\n");
            report::table(lines, &digests_us).print();
        }
        if let Some(file) = self.args.own.get("--perf") {
            let route = routes.last_mut().unwrap();
            let recording = Recording::start(Measure::Time, route.pid(), directory).unwrap();
            route.round(self.clients[0], &self.args).await;
            std::fs::copy(recording.end().unwrap(), file).unwrap();
            println!("\nThe profile of {}: perf report --no-children --no-inline --input {file}", route.name);
        }
        for route in &routes {
            route.verify_records().await;
        }
    }
}

/// Returns the shortest time in which this process hashes the arguments and the result of a call.
fn digest_us(documents: &Documents) -> f64 {
    let times = documents.harmless.iter().map(|document| {
        let started = Instant::now();
        black_box([Sha3::digest(black_box(&document.arguments)), Sha3::digest(black_box(&document.result))]);
        started.elapsed()
    });
    times.min().unwrap().as_secs_f64() * 1e6
}
