//! How long a change takes to be compiled, and what a thread that decides notices of it. The policy is replaced as a
//! node replaces its view: compiled beside the old one, then published by one pointer.

use std::hint::black_box;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use only1mcp_domain::State;
use only1mcp_domain::decide::CompiledPolicy;

use crate::measured::ROUNDS;
use crate::world::{Question, World};

/// Between two changes.
const REST: Duration = Duration::from_millis(20);

/// Changes one record; another one in each round.
type Change = fn(&mut State, usize);

const CHANGES: [(&str, Option<Change>); 4] =
    [("nothing", None), ("a grant", Some(revoke)), ("a role", Some(narrow)), ("a deny", Some(lift))];

fn revoke(state: &mut State, round: usize) {
    let key = state.grants.keys().nth(round * 1_000).unwrap().clone();
    state.grants.remove(&key);
}

fn narrow(state: &mut State, round: usize) {
    let key = state.roles.keys().nth(round * 50).unwrap().clone();
    state.roles.get_mut(&key).unwrap().value.permissions.pop();
}

fn lift(state: &mut State, round: usize) {
    let key = state.denies.keys().nth(round).unwrap().clone();
    state.denies.remove(&key);
}

/// Decides until `done`, and returns the longest time from one verdict to the next.
fn longest_pause(
    world: &World,
    questions: &[Question],
    current: &ArcSwap<CompiledPolicy>,
    done: &AtomicBool,
) -> Duration {
    let (mut longest, mut last) = (Duration::ZERO, Instant::now());
    for question in questions.iter().cycle().take_while(|_| !done.load(Ordering::Relaxed)) {
        black_box(world.ask(question, |request| current.load_full().decide(request)));
        let now = Instant::now();
        (longest, last) = (longest.max(now - last), now);
    }
    longest
}

pub fn measure(world: &World, questions: &[Question]) {
    let mut state = world.state();
    let current = ArcSwap::from_pointee(CompiledPolicy::build(&state));
    println!(
        "\nthe median of {ROUNDS} changes, and the worst; with nothing changed, pauses are the machine's"
    );
    println!("{:<10} {:>20} {:>28}", "changed", "compiled in, ms", "longest pause meanwhile, ms");
    for (name, change) in CHANGES {
        let (mut compiled, mut paused) = (Vec::new(), Vec::new());
        for round in 0..ROUNDS {
            change.inspect(|change| change(&mut state, round));
            let done = AtomicBool::new(false);
            std::thread::scope(|scope| {
                let deciding = scope.spawn(|| longest_pause(world, questions, &current, &done));
                std::thread::sleep(REST);
                let (start, old) = (Instant::now(), current.load_full());
                if change.is_some() {
                    current.store(Arc::new(old.rebuild(&state, Some(std::slice::from_ref(&world.tenant)))));
                }
                compiled.push(start.elapsed());
                // As a node, it hands the old policy to another thread to be freed.
                scope.spawn(move || drop(old));
                std::thread::sleep(REST);
                done.store(true, Ordering::Relaxed);
                paused.push(deciding.join().unwrap());
            });
        }
        println!("{name:<10} {:>20} {:>28}", median_and_worst(compiled), median_and_worst(paused));
    }
}

fn median_and_worst(mut times: Vec<Duration>) -> String {
    times.sort();
    let ms = |at: usize| times[at].as_secs_f64() * 1e3;
    format!("{:.2} / {:.2}", ms(times.len() / 2), ms(times.len() - 1))
}
