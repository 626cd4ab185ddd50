//! The CPU time of a turn that adds 2 KB to a long conversation, with and without the recommended inspection rules.

use std::path::Path;
use std::time::{Duration, Instant};

use bytes::Bytes;
use serde_json::json;

use super::client::Client;
use super::prompt;
use super::provider::{Pace, Provider, Script};
use super::route::Route;
use crate::common::{Table, cpu};
use crate::gateway::paired::median_and_range;
use crate::gateway::realistic::content::Generator;

const MESSAGE_BYTES: usize = 2_000;
const ANSWER_TOKENS: usize = 50;
const ROUNDS: usize = 5;

pub async fn measure(
    programs: &[&str],
    directory: &Path,
    provider: &Provider,
    bytes: usize,
    round: Duration,
) {
    let mut generator = Generator::new();
    let mut message = |number: usize| {
        let role = ["user", "assistant"][number % 2];
        json!({"role": role, "content": generator.text(MESSAGE_BYTES)}).to_string()
    };
    let earlier = Vec::from_iter((0..bytes / MESSAGE_BYTES / 2 * 2).map(&mut message)).join(",");
    let empty = String::from_utf8(prompt::request(0).into()).unwrap();
    let mut turn = || Bytes::from(empty.replace("[]", &format!("[{earlier},{}]", message(0))));
    let script = provider.play(Script::new(Pace::Burst, ANSWER_TOKENS, Duration::ZERO));
    let mut table = Table::new(&["", "CPU ms without rules", "with rules", "ratio"]);
    for (number, program) in programs.iter().enumerate() {
        let node = async |kind: &str| {
            Route::node(program, program, &directory.join(format!("{kind}{number}")), provider.address).await
        };
        let mut routes = [(node("plain").await, Vec::new()), (node("inspected").await, Vec::new())];
        routes[1].0.apply_recommended_rules(directory);
        for _ in 0..ROUNDS {
            for (route, cpu_ms) in &mut routes {
                let mut client = Client::connect(route, &script).await;
                client.call(&turn()).await;
                let (before, started, mut turns) = (cpu(route.pid().as_slice()), Instant::now(), 0.0);
                while started.elapsed() < round {
                    client.call(&turn()).await;
                    turns += 1.0;
                }
                cpu_ms.push((cpu(route.pid().as_slice()) - before).as_secs_f64() * 1e3 / turns);
            }
        }
        let [plain, inspected] = [&routes[0].1, &routes[1].1].map(Vec::clone);
        let ratios = inspected.iter().zip(&plain).map(|(with, without)| with / without).collect();
        table.row(
            [(*program).to_owned()]
                .into_iter()
                .chain([plain, inspected, ratios].map(median_and_range))
                .collect(),
        );
        for (route, _) in &routes {
            route.verify_charges().await;
        }
    }
    table.print();
}
