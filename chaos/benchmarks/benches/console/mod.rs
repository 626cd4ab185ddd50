//! Benchmark of the console's pages for a large company: 5,000 people, 100,000 grants and 10 million calls in 30 days.
//!
//! `cargo xtask bench console [--calls N]`. It follows links from the start page, and times one URL for each route and
//! set of query parameters. Parts of a page that load later are timed as rows of their own.

mod crawl;
mod upstreams;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crawl::Crawl;
use only1mcp_company::history::filled::History;
use only1mcp_company::history::server::Server;
use only1mcp_company::{Site, TENANT, Workload};
use serde_json::{Value, json};

use crate::common::{Args, Latencies, Table, binary, cpu, temp_dir};

const DAYS: usize = 30;
const CALLS_PER_SESSION: usize = 25;
const GRANTS_PER_PERSON: usize = 20;
const ROLES: usize = 200;
const REPETITIONS: usize = 20;
/// A slow page is requested fewer times.
const TIME_PER_PAGE_MAX: Duration = Duration::from_secs(5);
const GOAL_MS: f64 = 200.0;
/// The node's background work starts a minute after the node.
const BACKGROUND_DELAY: Duration = Duration::from_secs(65);
/// The node is idle if it uses less than a twentieth of this time.
const IDLE_WINDOW: Duration = Duration::from_secs(10);
const IDLE_WAIT_MAX: Duration = Duration::from_secs(3_600);

pub fn main() {
    let args = Args::parse(
        "bench console: the response time of every page, with 5,000 people and 100,000 grants",
        &[
            ("--calls", "N", "the number of calls in 30 days (10000000)"),
            ("--cache", "DIR", "keep the filled data directory there, and reuse it in later runs"),
            ("--program", "FILE", "measure this build of only1mcp"),
        ],
    );
    let is_quick = args.measured.as_secs() == 0;
    let (calls, people, servers) = if is_quick { (3_000, 50, 20) } else { (10_000_000, 5_000, 500) };
    let calls: usize = args.own.get("--calls").map_or(Ok(calls), |text| text.parse()).unwrap_or_else(|_| {
        eprintln!("error: --calls takes a whole number");
        std::process::exit(2)
    });
    let sessions_per_day = calls.div_ceil(DAYS * CALLS_PER_SESSION);
    let workload =
        Workload { people, upstreams: servers, sessions_per_day, calls_per_session: CALLS_PER_SESSION };
    let program = PathBuf::from(args.own.get("--program").map_or(binary(), String::as_str));
    let (directory, cache) = (temp_dir(), args.own.get("--cache").map(Path::new));
    let History { site, filled, .. } = History::prepare(directory.path(), cache, workload, DAYS as u64);
    let _upstreams = upstreams::serve(site.upstream_listener().unwrap());
    // By default the console is on the admin port.
    let config = std::fs::read_to_string(site.config_file(1)).unwrap();
    std::fs::write(site.config_file(1), config + "console: { port: http }\n").unwrap();
    let mut server = Server::start(&program, &site, 1, &filled.operator_key).unwrap();
    // A cached directory may have an earlier feature level. Otherwise there is nothing to finish.
    let _ = server.ctl("cluster upgrade finish");
    let (grants, administrator_key) = add_grants(&server, &site);
    // A node that has been running has its summaries and totals. This one would build them during the measurements.
    let traffic = format!("traffic --tenant {TENANT} --days {DAYS}");
    let is_summarized = |server: &Server<'_>| {
        std::thread::sleep(Duration::from_secs(1));
        server.ctl(&traffic).is_ok()
    };
    server.wait_until("its calls are summarized", is_summarized).unwrap();
    for by in ["tool", "project,principal"] {
        server.ctl(&format!("cost report --tenant {TENANT} --by {by} --period 40d")).unwrap();
    }
    if !is_quick {
        wait_until_idle(&server);
    }

    let mut table = Table::new(&["page", "first, ms", "p50, ms", "p95, ms", "KiB"]);
    let (mut crawl, mut pages, mut missed, mut failed) = (Crawl::new(TENANT), 0, 0, 0);
    for key in [&administrator_key, &filled.operator_key] {
        crawl.start();
        while let Some((name, url)) = crawl.next_page() {
            let began = Instant::now();
            let Some(html) = server.get_as(key, &url) else {
                eprintln!("{url} has no page");
                failed += 1;
                continue;
            };
            let first_ms = began.elapsed().as_secs_f64() * 1e3;
            crawl.add_links(&html);
            let mut latencies = measure(&server, key, &url);
            let (p50, p95) = (latencies.at_ms(500), latencies.at_ms(950));
            eprintln!("{url}: {first_ms:.0} {p50:.0} {p95:.0}");
            (pages, missed) = (pages + 1, missed + usize::from(p95 >= GOAL_MS));
            let figures = [first_ms, p50, p95].map(|ms| format!("{ms:.0}"));
            table.row([name].into_iter().chain(figures).chain([(html.len() >> 10).to_string()]).collect());
        }
    }
    println!("{} calls in {DAYS} days, {people} people, {grants} more grants; one node\n", filled.calls);
    table.print();
    println!("\n{missed} of {pages} pages missed the goal of {GOAL_MS} ms at p95. {failed} links failed.");
    assert!(pages > 0, "the node serves no console");
}

/// Waits until the node has built its cost totals and indexes, which it does in the background.
fn wait_until_idle(server: &Server<'_>) {
    std::thread::sleep(BACKGROUND_DELAY);
    let until = Instant::now() + IDLE_WAIT_MAX;
    while Instant::now() < until {
        let before = cpu(&[server.pid()]);
        std::thread::sleep(IDLE_WINDOW);
        if cpu(&[server.pid()]).saturating_sub(before) < IDLE_WINDOW / 20 {
            return;
        }
    }
    eprintln!("the node is still busy, which slows the pages down");
}

fn measure(server: &Server<'_>, key: &str, url: &str) -> Latencies {
    let (mut latencies, until) = (Latencies::default(), Instant::now() + TIME_PER_PAGE_MAX);
    while latencies.count() < REPETITIONS && Instant::now() < until {
        let began = Instant::now();
        server.get_as(key, url).unwrap_or_else(|| panic!("{url} failed"));
        latencies.add(began.elapsed());
    }
    latencies
}

/// Gives each person more roles, and makes one an administrator. Returns the number of grants, and that person's key.
fn add_grants(server: &Server<'_>, site: &Site) -> (usize, String) {
    let ctl = |line: &str| server.ctl(&format!("{line} --tenant {TENANT}")).unwrap();
    let principals = ctl("principal list");
    let people: Vec<&str> =
        principals.as_array().unwrap().iter().map(|one| one["id"].as_str().unwrap()).collect();
    let role = |number: usize| format!("team-{}", number % ROLES);
    let roles: Vec<Value> = (0..ROLES)
        .map(|n| json!({"id": role(n), "permissions": [format!("ToolExecute({}__*)", role(n))]}))
        .collect();
    let held =
        people.iter().enumerate().flat_map(|(n, id)| (n..n + GRANTS_PER_PERSON).map(move |held| (id, held)));
    let grants: Vec<Value> = held.map(|(id, held)| json!({"principal": id, "role": role(held)})).collect();
    let files =
        [json!({"roles": roles})].into_iter().chain(grants.chunks(5_000).map(|part| json!({"grants": part})));
    for file in files {
        std::fs::write(site.root().join("records.json"), file.to_string()).unwrap();
        ctl("apply -f records.json --in-parts");
    }
    let person = people[people.len() / 2];
    ctl(&format!("grant create --principal {person} --role admin"));
    (grants.len(), ctl(&format!("key create --principal {person}"))["key"].as_str().unwrap().to_owned())
}
