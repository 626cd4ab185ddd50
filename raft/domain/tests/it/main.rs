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
mod apply_access;
mod apply_activity;
mod apply_authority;
mod apply_cluster;
mod apply_command_ids;
mod apply_epoch;
mod apply_operators;
mod apply_random;
mod apply_records;
mod apply_world;
mod approvals;
mod attribution;
mod backup_job;
mod budget_levels;
mod catalogue;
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
mod fuzz_kit;
mod grant_usage;
mod hash;
mod imports_and_diffs;
mod incidents;
mod inspection_exemptions;
mod inspection_rules;
mod interop;
mod intrusion;
mod layering;
mod ledger;
mod ledger_age;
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
mod network_rules;
mod oracle;
mod oracle_agreement;
mod oracle_arguments;
mod oracle_calls;
mod oracle_conditions;
mod oracle_properties;
mod oracle_recheck;
mod oracle_records;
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
mod prices;
mod processing_activities;
mod purge;
mod quotas;
mod recording;
mod residency;
mod retention;
mod reviews;
mod run_as;
mod schedules;
mod scim;
mod singleton_jobs;
mod sinks;
mod subjects;
mod succession;
mod survey;
mod sweep;
mod token_keys;
mod upstream_sandbox;
mod webhooks;
