//! Measures what a node adds to a streamed chat completion, beside nginx and LiteLLM's proxy: time to the first token, CPU
//! time, and memory per open stream. The node has a price and a hard budget, and seals each call.
//!
//! `cargo xtask bench models [-- --programs FILE,FILE | --rows LIST | --peers LIST]`. LiteLLM and the row `memory`
//! need Linux with user namespaces.

mod client;
mod litellm;
mod measure;
mod namespace;
mod prompt;
mod provider;
mod route;
mod turns;

use std::time::Duration;

use namespace::LoopbackOnly;
use provider::{Pace, Provider, Script};
use route::Route;

use crate::common::{Args, binary, temp_dir};

const ABOUT: &str = "bench models: streamed chat completions through a node, nginx and LiteLLM's proxy.\n\
                     In each row, each of them runs for half of --seconds.";
const FLAGS: [(&str, &str, &str); 5] = [
    ("--programs", "LIST", "absolute paths of the builds to measure (this build)"),
    ("--rows", "LIST", "of paced, burst, delayed, paced-10x, burst-10x, turn and memory (all)"),
    ("--peers", "LIST", "of nginx and litellm, or none (both)"),
    ("--prompt-kb", "N", "the size of a prompt (100)"),
    ("--streams", "N", "the open streams of the row `memory` (2000, or 100 with --quick)"),
];
const CHUNKS: usize = 500;
/// Name, pace, the factor of the prompt's size, and the milliseconds before the provider answers. A node seals a call
/// during that delay; without one, its fsync is added time.
const TIMED_ROWS: [(&str, Pace, usize, u64); 5] = [
    ("paced", Pace::Paced, 1, 0),
    ("burst", Pace::Burst, 1, 0),
    ("delayed", Pace::Paced, 1, 20),
    ("paced-10x", Pace::Paced, 10, 0),
    ("burst-10x", Pace::Burst, 10, 0),
];

pub fn main() {
    let args = Args::parse(ABOUT, &FLAGS);
    let rows =
        selected(&args, "--rows", TIMED_ROWS.iter().map(|row| row.0).chain(["turn", "memory"]).collect());
    let peers = selected(&args, "--peers", vec!["nginx", "litellm", "none"]);
    // Entering also raises the limit on open files. The training of a release needs neither, and may run in a container.
    let confined = (peers.contains(&"litellm") || rows.contains(&"memory")).then(namespace::enter);
    // Client and provider share one thread, which leaves the other cores to the proxy.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(Box::pin(run(&args, &rows, &peers, confined.as_ref())));
}

async fn run(args: &Args, rows: &[&str], peers: &[&str], confined: Option<&LoopbackOnly>) {
    let prompt_kb = number(args, "--prompt-kb", 100);
    let streams = number(args, "--streams", if args.measured.as_secs() == 0 { 100 } else { 2_000 });
    if cfg!(debug_assertions) {
        println!("note: the benchmark is not optimized, so it overstates the digests' share");
    }

    let (directory, provider) = (temp_dir(), Provider::start().await);
    let mut routes = vec![Route::direct(provider.address)];
    if peers.contains(&"nginx") {
        routes.push(Route::nginx(directory.path(), provider.address).await);
    }
    let programs = args.own.get("--programs");
    for (index, program) in programs.map_or(binary(), String::as_str).split(',').enumerate() {
        let name = if programs.is_some() { program } else { "only1mcp" };
        routes.push(
            Route::node(name, program, &directory.path().join(index.to_string()), provider.address).await,
        );
    }
    if peers.contains(&"litellm") {
        routes.push(Route::litellm(confined.unwrap(), directory.path(), provider.address).await);
    }

    for (name, pace, factor, delay_ms) in TIMED_ROWS.into_iter().filter(|row| rows.contains(&row.0)) {
        let kb = prompt_kb * factor;
        println!("\n{name}: prompts of {kb} KB, {CHUNKS} chunks after {delay_ms} ms");
        let script = Script::new(pace, CHUNKS, Duration::from_millis(delay_ms));
        measure::times(&routes, &provider, script, &prompt::request(kb * 1_000), args.measured / 10).await;
    }
    if rows.contains(&"turn") {
        println!("\nturn: 2 KB after a conversation of {} KB", 5 * prompt_kb);
        let programs = Vec::from_iter(programs.map_or(binary(), String::as_str).split(','));
        Box::pin(turns::measure(
            &programs,
            directory.path(),
            &provider,
            5_000 * prompt_kb,
            args.measured / 5,
        ))
        .await;
    }
    if rows.contains(&"memory") {
        println!("\nmemory: prompts of {prompt_kb} KB, {streams} open streams");
        measure::memory(&routes, &provider, &prompt::request(prompt_kb * 1_000), streams).await;
    }
    // The row `turn` has nodes of its own.
    for route in routes.iter().filter(|route| route.calls.get() > 0) {
        route.verify_charges().await;
    }
    let calls: u64 = routes.iter().map(|route| route.calls.get()).sum();
    println!("\nverified {calls} answers, and each node's receipts and charges");
}

fn selected<'a>(args: &'a Args, flag: &str, all: Vec<&'a str>) -> Vec<&'a str> {
    let Some(list) = args.own.get(flag) else { return all };
    assert!(list.split(',').all(|name| all.contains(&name)), "{flag} takes some of {}", all.join(","));
    list.split(',').collect()
}

fn number(args: &Args, flag: &str, default: usize) -> usize {
    let number = args.own.get(flag).map_or(Some(default), |text| text.parse().ok());
    number.filter(|number| *number > 0).unwrap_or_else(|| panic!("{flag} takes a positive whole number"))
}
