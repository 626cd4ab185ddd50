//! Fixed scenarios, one for each danger that a particular piece of code prevents.

/// A restarted voter does not remember its promise to the leader. If it voted at once, another node could be elected
/// while the old leader still reads from its lease.
#[test]
fn extended_restarted_voter_breaks_no_lease() {
    crate::must_hold("--seeds 5 --jobs 1 --scenario vote-gate");
}

/// Without the vote gate (`--features mutants`) a violation must be found.
#[cfg(feature = "mutants")]
#[test]
fn without_the_vote_gate_leases_break() {
    let output = crate::fuzz("--seeds 5 --jobs 1 --scenario vote-gate --mutant no-vote-gate");
    assert!(!output.status.success(), "no lease was broken:\n{}", crate::text(&output));
    assert!(crate::text(&output).contains("VIOLATED lease reads"));
}

#[test]
fn extended_only_a_dead_leader_is_replaced_early() {
    crate::must_hold("--seeds 5 --jobs 1 --scenario failover");
    // The slow leader is replaced after the network has recovered.
    crate::must_hold("--seeds 1 --from 8000021 --jobs 1 --scenario failover");
}

/// Clocks run at different rates, so only half of a lease's length is used.
#[test]
fn extended_fast_clocks_break_no_lease() {
    crate::must_hold("--seeds 5 --jobs 1 --scenario lease-drift");
}

/// Distant voters lose a region, and later are cut off from another. The others continue, and nothing is lost.
#[test]
fn extended_cluster_survives_the_loss_of_a_region() {
    crate::must_hold("--reproduce 2 --scenario regions");
    // An hour ends during the failover, while calls wait for their first allowances.
    crate::must_hold("--reproduce 1798800040040 --scenario regions");
    // Every caller is waiting for the lost node, so only the probe shows that the others serve.
    crate::must_hold("--reproduce 1798810010041 --scenario regions");
}

/// A bit flips in the log, the vote, the journal, a row and a segment. It is noticed, and nothing acknowledged is lost:
/// the node is replaced, rebuilds its rows, or fetches the segment again.
#[test]
fn extended_rot_of_every_kind_is_noticed_and_loses_nothing() {
    let output = crate::fuzz("--seeds 5 --jobs 1 --scenario rot");
    let text = crate::text(&output);
    assert!(output.status.success(), "{text}");
    // The last such line has the totals. A slow run also prints its progress.
    let sums = text.lines().rfind(|line| line.contains("worlds held")).unwrap();
    let (struck, noticed) = sums.split_once("noticed by nodes: ").unwrap();
    for kind in ["journal rot 1", "log rot 1", "row rot 1", "segment rot 1", "vote rot 1"] {
        assert!(struck.contains(kind) && noticed.contains(kind), "{kind}, once each: {sums}");
    }
}

/// The last refusal is in the leader's log, but not yet committed, when all nodes have applied the same entries.
#[test]
fn extended_world_is_judged_after_its_last_commit() {
    crate::must_hold("--seeds 1 --from 9400816 --jobs 1");
}

/// The leader's last entry is torn, and only the voter that it was removing has a copy.
#[test]
fn extended_torn_log_does_not_wait_for_a_removed_voter() {
    crate::must_hold("--seeds 1 --from 20067 --jobs 1");
}

/// A late answer describes the state at the time of the request. A node that treats it as newer decides on state older
/// than its bound.
#[test]
fn extended_late_answer_does_not_make_a_node_fresh() {
    crate::must_hold("--seeds 1 --jobs 1 --scenario staleness");
}

/// A node that has not heard of an agent's reads yet must not send its outward call: one world for each seal mode.
#[test]
fn extended_misled_agent_sends_nothing_through_any_node() {
    crate::must_hold("--seeds 3 --jobs 1 --scenario flow");
}

/// Trusting the admitting node, or releasing a response before its exposure is committed, must be found.
#[cfg(feature = "mutants")]
#[test]
fn flow_rules_break_without_the_recheck_or_the_seal() {
    for mutant in ["exposure-not-rechecked", "exposure-not-sealed"] {
        let output = crate::fuzz(&format!("--reproduce 1 --scenario flow --mutant {mutant}"));
        assert!(!output.status.success(), "{mutant}: nothing was sent:\n{}", crate::text(&output));
        assert!(crate::text(&output).contains("P9 flow rules"), "{}", crate::text(&output));
    }
}

/// A slow sync returns an admission after the bound, although it was decided before.
#[test]
fn node_cut_off_refuses_after_its_bound() {
    crate::must_hold("--seeds 1 --from 8000033 --jobs 1 --scenario cut-off");
}

/// A node that is cut off refuses after its bound: one world for each way in which its clocks can be wrong.
#[test]
fn extended_node_cut_off_refuses_whatever_its_clocks_do() {
    crate::must_hold("--seeds 5 --jobs 1 --scenario cut-off");
}

/// A suspended host's monotonic clock stops, and the others elect a leader meanwhile.
#[test]
fn extended_suspended_leader_breaks_no_lease() {
    crate::must_hold("--seeds 5 --jobs 1 --scenario lease-sleep");
}

/// Using the whole lease, or not counting sleep, must be found.
#[cfg(feature = "mutants")]
#[test]
fn leases_break_with_full_length_or_uncounted_sleep() {
    for (scenario, mutant) in [("lease-drift", "whole-lease"), ("lease-sleep", "sleep-not-counted")] {
        let output = crate::fuzz(&format!("--seeds 20 --jobs 1 --scenario {scenario} --mutant {mutant}"));
        assert!(!output.status.success(), "{mutant}: no lease was broken:\n{}", crate::text(&output));
        assert!(crate::text(&output).contains("VIOLATED lease reads"), "{}", crate::text(&output));
    }
}

/// The only member's log stands for its journal, until a second node comes and after it has gone.
#[test]
fn extended_a_node_alone_records_and_charges_every_call_once() {
    crate::must_hold("--seeds 3 --jobs 1 --scenario alone");
    // The second node leads when it is removed.
    crate::must_hold("--seeds 1 --from 9200046 --jobs 1 --scenario alone");
}

/// Every node crashes at each step of migrating cost records, compressing and archiving, and loses unsynced writes. Only
/// the first node that archives a file uploads it.
#[test]
fn extended_crash_at_every_storage_step_loses_nothing() {
    let output = crate::fuzz("--seeds 3 --jobs 1 --scenario migration");
    let text = crate::text(&output);
    assert!(output.status.success(), "{text}");
    let sums = text.lines().rfind(|line| line.contains("worlds held")).unwrap();
    let count = |kind: &str| {
        let (_, rest) = sums.split_once(&format!("{kind} ")).unwrap_or_else(|| panic!("no {kind}: {sums}"));
        rest.split([',', ';']).next().unwrap().parse::<u64>().unwrap()
    };
    for step in [
        "a cost file begun",
        "a cost file written",
        "a cost file synced",
        "a cost file recorded",
        "cost rows deleted",
        "a compressed copy begun",
        "a compressed copy written",
        "a compressed copy synced",
        "an upload verified",
        "an upload recorded",
        "a local copy removed",
    ] {
        assert_eq!(count(&format!("crash with {step}")), 9, "three nodes in three worlds, {step}: {sums}");
    }
    assert!(count("crash with an index uploaded") >= 3 && count("crash with a file uploaded") >= 3, "{sums}");
    assert!(count("old cost records read after a start") >= 9, "{sums}");
}

/// A crash at a step happens in the middle of a simulated millisecond. It must be as reproducible as any other.
#[test]
fn extended_same_seed_crashes_at_the_same_steps() {
    let [first, second] = [(); 2].map(|()| crate::fuzz("--reproduce 4 --scenario migration"));
    assert!(first.status.success(), "{}", crate::text(&first));
    assert!(crate::text(&first).contains("crash with a cost file begun"));
    assert!(first.stdout == second.stdout, "the traces differ");
}

/// Ahead on running nodes, ahead across a restart, and back.
#[test]
fn extended_clock_jump_on_a_majority_destroys_nothing() {
    crate::must_meet("--seeds 3 --jobs 1 --scenario clock-jump", &["log time returned"]);
}

#[test]
fn extended_damaged_voter_does_not_elect_a_lagging_one() {
    crate::must_hold("--seeds 2 --jobs 1 --scenario cut-log");
    crate::must_hold("--seeds 2 --jobs 1 --scenario old-disk");
}

#[test]
fn extended_node_with_overwritten_entries_stops() {
    crate::must_hold("--seeds 3 --jobs 1 --scenario overwritten");
}

#[test]
fn extended_leader_with_a_stalled_disk_steps_aside() {
    crate::must_hold("--seeds 1 --jobs 1 --scenario disk-stall");
}

#[test]
fn extended_leader_that_nobody_can_reach_steps_aside() {
    crate::must_hold("--seeds 2 --jobs 1 --scenario unreachable");
}

#[test]
fn extended_log_time_goes_on_when_all_clocks_step_back() {
    crate::must_hold("--seeds 2 --jobs 1 --scenario clocks-back");
}

#[test]
fn extended_no_membership_command_takes_the_quorum_away() {
    crate::must_hold("--seeds 2 --jobs 1 --scenario membership");
}

#[test]
fn extended_nested_runs_keep_their_budgets_and_end_with_their_parent() {
    crate::must_hold("--seeds 3 --jobs 1 --scenario runs");
}
