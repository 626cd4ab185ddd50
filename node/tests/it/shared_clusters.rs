//! Checks that leave a cluster as useful as they found it share one, because starting one takes longer than most of them
//! do. Each stands in the file of its promise.

use crate::cluster::{BINARY, Cluster};
use crate::gate::Gate;
use crate::ledger::lift_quotas;
use crate::steps::{Steps, step};
use crate::{
    bad_input, budget_overrun, budget_refusals, budgets, call_digests, command_reports, health, joining,
    mail_addresses, permits, quotas, records, scripts, sessions, stops, webhooks, withdrawn_calls,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_sessions_and_keys() {
    let upstream = format!("local={BINARY} demo --stdio");
    let cluster = Cluster::start_with(13, &["--upstream", &upstream]).await;
    let mut steps = Steps::default();
    step!(steps, health::metrics_satisfy_promtool_and_count_calls(&cluster));
    step!(steps, bad_input::ended_sessions_leave_no_streams_requests_or_processes(&cluster));
    step!(steps, bad_input::bad_requests_get_a_clear_refusal(&cluster));
    step!(steps, bad_input::expired_revoked_and_out_of_scope_keys_are_refused(&cluster));
    step!(steps, sessions::session_is_usable_only_by_its_owner(&cluster));
    step!(steps, stops::offboarding_ends_keys_issued_to_people_and_lists_those_of_services(&cluster));
    step!(steps, stops::end_date_binds_the_successors_of_a_key(&cluster));
    step!(steps, stops::refused_call_does_not_run_under_a_standing_approval(&cluster));
    step!(steps, scripts::run(&cluster, "api", &["curl"]));
    // The last one, because it replaces the operator's key.
    step!(steps, joining::a_lost_administrator_key_is_replaced_on_the_host(&cluster));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn permits_and_withdrawn_calls() {
    let cluster = Cluster::start(102).await;
    let gate = Gate::start().await;
    gate.register(&cluster, "gate", &[]).await;
    let mut steps = Steps::default();
    step!(steps, withdrawn_calls::cancelled_waiting_call_leaves_the_queue(&cluster, &gate));
    step!(steps, permits::concurrent_calls_never_exceed_the_tenants_quota(&cluster));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn budgets_of_calls_and_money() {
    let cluster = Cluster::start(84).await;
    let gate = Gate::start().await;
    gate.register(&cluster, "gate", &[]).await;
    lift_quotas(&cluster).await;
    // On a busy machine, sixty callers can keep a node from confirming its state within the default bound.
    cluster.ctl(1, &["cluster", "settings", "set", "--staleness-ms-max", "60000", "--wait"]).await;
    let delete = async |budget| {
        cluster.ctl(1, &["budget", "delete", budget, "--tenant", "acme"]).await;
    };
    let mut steps = Steps::default();
    step!(steps, budget_refusals::exhausted_budget_is_refused_without_a_proposal(&cluster, &gate));
    delete("daily").await;
    step!(steps, budgets::budget_holds_exactly_over_three_nodes(&cluster));
    delete("hundred").await;
    step!(steps, budget_overrun::usage_above_the_declared_bound_is_charged_and_reported(&cluster));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_webhooks_records_costs_and_quotas() {
    let cluster = Cluster::start(94).await;
    let mut steps = Steps::default();
    step!(steps, webhooks::webhook_receives_each_level_signed_and_once(&cluster));
    cluster.ctl(1, &["budget", "delete", "twenty", "--tenant", "acme", "--wait"]).await;
    step!(steps, records::records_are_exported_edited_and_deleted(&cluster));
    step!(steps, quotas::cost_records_carry_the_allowed_tags(&cluster));
    step!(steps, quotas::tenant_quotas_limit_input_storage_and_processes(&cluster));
    step!(steps, records::specification_file_is_applied_and_enforced(&cluster));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_people_digests_and_command_reports() {
    let cluster = Cluster::start_at(14_900, &[], &[]).await;
    let mut steps = Steps::default();
    step!(steps, mail_addresses::address_names_a_person_and_is_gone_after_erasure(&cluster));
    step!(steps, mail_addresses::unknown_or_shared_address_is_an_error(&cluster));
    step!(steps, mail_addresses::file_with_addresses_is_applied_once(&cluster));
    step!(steps, call_digests::digests_are_keyed_and_checkable_until_erasure(&cluster));
    step!(steps, command_reports::leaked_key_is_revoked_without_repeating_it(&cluster));
    step!(steps, command_reports::last_administrator_key_is_kept(&cluster));
    step!(steps, command_reports::new_tenant_output_lists_its_quotas_and_own_tools(&cluster));
    step!(steps, command_reports::untouched_trail_has_no_missing_signatures(&cluster));
    step!(steps, command_reports::write_without_an_answer_can_be_repeated_safely(&cluster));
}
