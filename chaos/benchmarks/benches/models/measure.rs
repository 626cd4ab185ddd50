//! Measures the rows, and prints a table for each.

use std::hint::black_box;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use only1mcp_domain::hash::Sha3;
use tokio::time::sleep;

use super::client::Client;
use super::prompt::messages_of;
use super::provider::{Pace, Provider, Script};
use super::route::{Route, Server};
use crate::common::{Latencies, Table, cpu, status_mib};

const ROUNDS: usize = 5;
/// Lets a proxy finish what it does after an answer, which counts as its CPU time.
const SETTLE: Duration = Duration::from_millis(50);
const OPENING_AT_ONCE: usize = 8;
const TOKENS_OF_OPEN_STREAM: usize = 5;

#[derive(Default)]
struct Sample {
    first_token: Latencies,
    cpu: Duration,
}

/// Measures one request at a time. The routes take turns, so that a busy machine disturbs them alike.
pub async fn times(routes: &[Route], provider: &Provider, script: Script, body: &Bytes, turn: Duration) {
    let script = provider.play(script);
    warm_up(routes, provider, &script, body).await;
    let mut samples: Vec<Sample> = routes.iter().map(|_| Sample::default()).collect();
    let mut digests = Latencies::default();
    for _ in 0..ROUNDS {
        for (route, sample) in routes.iter().zip(&mut samples) {
            let mut client = Client::connect(route, &script).await;
            let (before, started) = (cpu(route.pid().as_slice()), Instant::now());
            while started.elapsed() < turn {
                sample.first_token.add(client.call(body).await);
            }
            sleep(SETTLE).await;
            sample.cpu += cpu(route.pid().as_slice()) - before;
            digests.add(digest_time(body, &script));
        }
    }
    print_times(routes, &mut samples, digests.at_ms(500));
}

/// Also checks that the prompt reaches the provider unchanged.
async fn warm_up(routes: &[Route], provider: &Provider, script: &Script, body: &Bytes) {
    for route in routes {
        Client::connect(route, script).await.call(body).await;
        let arrived = std::mem::take(&mut *provider.last_request.lock());
        assert!(messages_of(&arrived) == messages_of(body), "{} changed the prompt", route.name);
    }
}

/// Repeats a node's hashing in this process, since a release binary has no symbols to profile.
fn digest_time(body: &Bytes, script: &Script) -> Duration {
    let started = Instant::now();
    black_box([Sha3::digest(black_box(body)), Sha3::digest(black_box(&script.events))]);
    started.elapsed()
}

fn print_times(routes: &[Route], samples: &mut [Sample], digests_ms: f64) {
    let direct_ms = samples[0].first_token.at_ms(500);
    let added_ms: Vec<f64> =
        samples.iter_mut().map(|sample| sample.first_token.at_ms(500) - direct_ms).collect();
    let per_request = |sample: &Sample| sample.cpu.as_secs_f64() * 1e3 / sample.first_token.count() as f64;
    let cpu_ms: Vec<f64> = samples.iter().map(per_request).collect();
    let nginx = routes.iter().position(|route| matches!(route.server, Server::Nginx(_)));
    let litellm = routes.iter().position(|route| matches!(route.server, Server::LiteLlm(_)));
    let mut table = Table::new(&[
        "",
        "requests",
        "first token p50 ms",
        "p90",
        "added",
        "CPU ms",
        "digests",
        "added / LiteLLM",
        "CPU / LiteLLM",
        "CPU less digests / nginx",
    ]);
    for (index, (route, sample)) in routes.iter().zip(samples).enumerate() {
        let (added, used) = (added_ms[index], cpu_ms[index]);
        let mut cells = vec![route.name.clone(), sample.first_token.count().to_string()];
        cells.extend([500, 900].map(|rank| format!("{:.2}", sample.first_token.at_ms(rank))));
        if route.pid().is_some() {
            cells.extend([format!("{added:.2}"), format!("{used:.2}")]);
        }
        if matches!(route.server, Server::Node(_)) {
            let ratio = |own: f64, peer: Option<usize>, all: &[f64]| {
                peer.map_or_else(|| "-".to_owned(), |peer| format!("{:.3}", own / all[peer]))
            };
            cells.extend([
                format!("{:.0} %", 100.0 * digests_ms / used),
                ratio(added, litellm, &added_ms),
                ratio(used, litellm, &cpu_ms),
                ratio(used - digests_ms, nginx, &cpu_ms),
            ]);
        }
        table.row(cells);
    }
    table.print();
}

/// Measures the growth of anonymous resident memory while `count` streams are open, then completes them.
pub async fn memory(routes: &[Route], provider: &Provider, body: &Bytes, count: usize) {
    let play = |pace| provider.play(Script::new(pace, TOKENS_OF_OPEN_STREAM, Duration::ZERO));
    warm_up(routes, provider, &play(Pace::Burst), body).await;
    let script = play(Pace::Held);
    let script = &*script;
    let mut table = Table::new(&["", "before MiB", "open MiB", "KiB per stream"]);
    for route in routes {
        let Some(pid) = route.pid() else { continue };
        let before = status_mib(pid, "RssAnon:").unwrap();
        let begin = |_| async move {
            let mut client = Client::connect(route, script).await;
            let answer = client.begin(body).await;
            (client, answer)
        };
        let streams: Vec<_> =
            stream::iter(0..count).map(begin).buffer_unordered(OPENING_AT_ONCE).collect().await;
        let open = status_mib(pid, "RssAnon:").unwrap();
        script.proceed.add_permits(count);
        for (client, answer) in streams {
            client.finish(answer).await;
        }
        let each = (open - before) * 1_024.0 / count as f64;
        table.row(vec![
            route.name.clone(),
            format!("{before:.0}"),
            format!("{open:.0}"),
            format!("{each:.1}"),
        ]);
    }
    table.print();
}
