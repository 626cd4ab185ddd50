//! Model calls under faults, and the mutants of the proxy.

use crate::{fuzz, must_meet, text};

#[test]
fn extended_model_calls_keep_the_promises() {
    must_meet(
        "--seeds 1 --scenario models",
        &[
            "abandoned call estimated",
            "fallback billed",
            "stream ended by a stale node",
            "stream revoked",
            "usage estimated",
            "withheld answer charged exactly",
        ],
    );
}

#[test]
fn extended_model_calls_keep_the_promises_under_crashes_and_in_other_seal_modes() {
    must_meet(
        "--seeds 4 --from 2 --jobs 1 --scenario models",
        &[
            "budget short during a partition",
            "crash while cut off",
            "crashed call estimated",
            "follower cut off",
            "leader cut off",
            "output limit lowered",
            "stream failed",
        ],
    );
}

#[test]
fn extended_model_calls_print_the_same_bytes_twice() {
    let [first, second] = [(); 2].map(|()| text(&fuzz("--reproduce 4 --scenario models")));
    assert!(first.ends_with("seed 4 held\n"), "{first}");
    assert_eq!(first, second);
}

/// The provider went on generating, unmetered, while the settlement of a withheld stream waited for its commit.
#[test]
fn extended_withheld_stream_is_closed_before_its_settlement() {
    crate::must_hold("--seeds 1 --from 19 --scenario models");
}

fn must_violate(mutant: &str, seed: u64, invariant: &str) {
    let text = text(&fuzz(&format!("--seeds 1 --from {seed} --scenario models --mutant model-{mutant}")));
    assert!(text.contains(&format!("VIOLATED {invariant}")), "{mutant}:\n{text}");
}

#[test]
fn extended_skipped_waits_of_model_calls_are_caught() {
    must_violate("sent-before-commit", 2, "P3 provider requests");
    must_violate("stream-before-seal", 1, "P2 model answers");
    must_violate("stream-while-stale", 1, "P4 model calls");
}

#[test]
fn extended_unpaid_model_output_is_caught() {
    for mutant in ["output-limit-not-sent", "abandoned-output-free", "withheld-output-free"] {
        must_violate(mutant, 1, "P1 model charges");
    }
}
