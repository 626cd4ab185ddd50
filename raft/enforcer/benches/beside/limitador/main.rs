//! Benchmark of Limitador for comparison with local allowances: reserving and settling one call under some limits in memory,
//! and how many calls replicas admit together that cannot reach each other.

use std::collections::HashMap;
use std::hint::black_box;
use std::time::{Duration, Instant};

use limitador::RateLimiter;
use limitador::limit::{Context, Limit, Namespace};

/// The same numbers of limits as in `benches/allowances.rs`.
const LIMITS: [usize; 4] = [1, 2, 4, 8];
const CALLS: u32 = 64 * 1_024;
const ROUNDS: usize = 9;
const PLENTY: u64 = 1 << 40;
const DAY: u64 = 86_400;

const REPLICAS: u64 = 3;
const LIMIT: u64 = 100;

fn limiter(limits: usize, most: u64) -> RateLimiter {
    let limiter = RateLimiter::new(10_000);
    for (number, seconds) in (0..limits).zip(DAY..) {
        // All limits apply to a call. Their periods differ, because two of one length would count as one limit.
        limiter.add_limit(Limit::with_id(format!("b{number}"), "acme", most, seconds, vec![], vec![]));
    }
    assert_eq!(limiter.get_limits(&"acme".into()).len(), limits);
    limiter
}

fn reserved(limiter: &RateLimiter, namespace: &Namespace, call: &Context) -> bool {
    let held = limiter.reserve(namespace, call, 1, None).expect("memory does not fail");
    if held.limited {
        return false;
    }
    let id = held.reservation_id.as_ref();
    black_box(limiter.commit_reservation(namespace, call, id, 1).expect("memory does not fail"));
    true
}

fn main() {
    let namespace: Namespace = "acme".into();
    let call: Context = HashMap::<String, String>::new().into();
    println!(
        "\nlimitador 0.14, in memory: reserve and commit, {CALLS} calls, the quietest of {ROUNDS} rounds\n"
    );
    println!("{:>10} {:>10}", "limits", "both ns");
    for limits in LIMITS {
        let round = |_| {
            let limiter = limiter(limits, PLENTY);
            let began = Instant::now();
            (0..CALLS).for_each(|_| assert!(reserved(&limiter, &namespace, &call)));
            began.elapsed()
        };
        let quietest: Duration = (0..ROUNDS).map(round).min().unwrap_or_default();
        println!("{limits:>10} {:>10.0}", quietest.as_nanos() as f64 / f64::from(CALLS));
    }
    // Each replica has its own counter, as with any storage during a partition.
    let admitted: usize = (0..REPLICAS)
        .map(|_| limiter(1, LIMIT))
        .map(|limiter| (0..2 * LIMIT).filter(|_| reserved(&limiter, &namespace, &call)).count())
        .sum();
    println!(
        "\n{REPLICAS} replicas that do not reach each other admitted {admitted} calls under a limit of {LIMIT}."
    );
}
