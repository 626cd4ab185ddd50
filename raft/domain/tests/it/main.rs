//! Tests of the domain's public rules, in one binary so that it links once.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod access_offers;
mod addresses;
mod agents;
mod apply_access;
mod apply_activity;
mod apply_authority;
mod apply_cluster;
mod apply_command_ids;
mod apply_epoch;
mod apply_operators;
mod apply_random;
mod approvals;
mod archive_keys;
mod attribution;
mod backup_job;
mod budget_levels;
mod catalog;
mod chain;
mod changes;
mod checkers;
mod clock;
mod clock_redating;
mod conditions;
mod control_checks;
mod control_exceptions;
mod control_results;
mod control_world;
mod cost_retention;
mod credentials;
mod data_access;
mod endings;
mod escalation;
mod escalation_keys;
mod escalation_limits;
mod escalation_oracle;
mod escalation_random;
mod escalation_self;
mod flow;
mod frameworks;
mod free_text;
mod fuzz_conditions;
mod grant_usage;
mod group_roles;
mod hash;
mod held_calls;
mod help_desk;
mod homes;
mod imports_and_diffs;
mod incidents;
mod inspection_exemptions;
mod inspection_rules;
mod interop;
mod intrusion;
mod issued_keys;
mod leaked_keys;
mod ledger;
mod ledger_age;
mod ledger_permits;
mod ledger_surplus;
mod limits;
mod limits_activity;
mod limits_calls;
mod limits_raised;
mod limits_roles;
mod listed;
mod login_policy;
mod logins;
mod matrix;
mod model_access;
mod model_names;
mod model_providers;
mod network_rules;
mod oracle;
mod oracle_agreement;
mod oracle_arguments;
mod oracle_calls;
mod oracle_conditions;
mod oracle_properties;
mod oracle_recheck;
mod oracle_requests;
mod oracle_roles;
mod oracle_rule_records;
mod oracle_rules;
mod oracle_world;
mod other_engines;
mod own_keys;
mod past;
mod pin_kinds;
mod placement;
mod policy_bounds;
mod price_variants;
mod prices;
mod processing_activities;
mod purge;
mod quotas;
mod recording;
mod residency;
mod retention;
mod reviews;
mod run_as;
mod runs;
mod schedules;
mod scim;
mod second_names;
mod singleton_jobs;
mod sinks;
mod subjects;
mod succession;
mod survey;
mod sweep;
mod token_keys;
mod upstream_oauth;
mod upstream_replicas;
mod upstream_sandbox;
mod upstream_tls;
mod webhooks;

use only1mcp_domain_test_support::{apply_records, apply_world, oracle_records};
