//! Pages for security staff: the audit trail with its stories and proofs, alerts, the access explorer, inspection rules
//! with their findings, and API keys.

mod abilities;
mod alert_count;
mod alert_replay;
mod alerts;
mod chain;
mod event;
mod exempt;
mod exemptions;
mod explanation;
mod explorer;
mod export;
mod filter;
mod findings;
mod inspection_rules;
mod inspection_trial;
mod keys;
mod live;
pub(crate) mod own_keys;
pub(crate) mod period;
mod person;
mod recording;
mod revoke;
mod revoke_selected;
mod rows;
mod rule_sets;
pub(crate) mod runs;
mod search;
mod sentence;
mod story;

pub(crate) use alert_count::alerts_of;
use only1mcp_proto::admin::audit_methods::{
    EXPORT_AUDIT, GET_CHECKPOINT, GET_SIGNERS, PROVE_AUDIT, QUERY_AUDIT, WATCH_AUDIT,
};
use only1mcp_proto::admin::decisions_methods::WHO_CAN;
use only1mcp_proto::admin::principals_methods::{
    CREATE_KEY, GET_PRINCIPAL, LIST_KEYS, REVOKE_KEY, UPDATE_PRINCIPAL,
};
use only1mcp_proto::admin::recordings_methods::READ_RECORDING;
use only1mcp_proto::admin::sinks_methods::{LIST_SINKS, REPLAY_ALERT};
pub(crate) use revoke::{
    disable_person_button, leak_fields, revoke_key, revoke_key_button, successors_field,
};
pub(crate) use rows::event_table;
pub(crate) use search::unfinished as unfinished_search;

use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("audit", |ctx| Box::pin(search::show(ctx))).needs(&QUERY_AUDIT),
        Route::get("audit/export", |ctx| Box::pin(export::download(ctx)))
            .shows_progress(false)
            .needs(&QUERY_AUDIT)
            .needs(&EXPORT_AUDIT),
        Route::get("audit/live", |ctx| Box::pin(live::show(ctx))).needs(&WATCH_AUDIT),
        Route::get("audit/live/rows", |ctx| Box::pin(live::rows(ctx))).needs(&WATCH_AUDIT),
        Route::get("audit/events/{index}", |ctx| Box::pin(event::show(ctx))).needs(&QUERY_AUDIT),
        Route::get("audit/events/{index}/proof", |ctx| Box::pin(chain::proof(ctx)))
            .shows_progress(false)
            .needs(&PROVE_AUDIT),
        Route::get("audit/events/{index}/story", |ctx| Box::pin(story::of_event(ctx))).needs(&QUERY_AUDIT),
        Route::get("audit/calls/{id}", |ctx| Box::pin(story::of_call(ctx))).needs(&QUERY_AUDIT),
        Route::get("audit/calls/{id}/recording", |ctx| Box::pin(recording::show(ctx))).needs(&READ_RECORDING),
        Route::get("audit/people/{id}", |ctx| Box::pin(story::of_person(ctx))).needs(&QUERY_AUDIT),
        Route::get("audit/chain", |ctx| Box::pin(chain::show(ctx))).needs(&GET_CHECKPOINT),
        Route::get("audit/chain/checkpoint", |ctx| Box::pin(chain::checkpoint(ctx)))
            .shows_progress(false)
            .needs(&GET_CHECKPOINT),
        Route::get("audit/chain/keys", |ctx| Box::pin(chain::keys(ctx))).needs(&GET_SIGNERS),
        // Alerts are read with the permission of sinks, and their instances with that of a replay.
        Route::get("alerts", |ctx| Box::pin(alerts::show(ctx))).needs(&LIST_SINKS).needs(&REPLAY_ALERT),
        Route::post("alerts", |ctx| Box::pin(alerts::create(ctx))).guard(|ctx, _| ctx.may_write("alert")),
        Route::get("alerts/replay", |ctx| Box::pin(alert_replay::show(ctx))).needs(&REPLAY_ALERT),
        Route::get("access", |ctx| Box::pin(explorer::show(ctx))).needs(&WHO_CAN),
        Route::get("protection", |ctx| Box::pin(inspection_rules::show(ctx)))
            .guard(|ctx, _| inspection_rules::may_read(ctx)),
        Route::get("protection/findings", |ctx| Box::pin(findings::show(ctx))).needs(&QUERY_AUDIT),
        Route::get(exemptions::PATH, |ctx| Box::pin(exemptions::show(ctx)))
            .guard(|ctx, _| inspection_rules::may_read(ctx)),
        Route::post("protection/exemptions/{id}/remove", |ctx| Box::pin(exemptions::remove(ctx)))
            .guard(|ctx, _| exemptions::may_write(ctx)),
        Route::get(exempt::PATH, |ctx| Box::pin(exempt::show(ctx)))
            .guard(|ctx, _| exemptions::may_write(ctx) && inspection_rules::may_read(ctx)),
        Route::post(exempt::PATH, |ctx| Box::pin(exempt::submit(ctx)))
            .guard(|ctx, _| exemptions::may_write(ctx) && inspection_rules::may_read(ctx)),
        Route::get(rule_sets::PATH, |ctx| Box::pin(rule_sets::show(ctx)))
            .guard(|ctx, _| rule_sets::may_apply(ctx)),
        Route::post(rule_sets::PATH, |ctx| Box::pin(rule_sets::submit(ctx)))
            .guard(|ctx, _| rule_sets::may_apply(ctx)),
        Route::get("protection/try", |ctx| Box::pin(inspection_trial::show(ctx)))
            .guard(|ctx, _| inspection_rules::may_read(ctx)),
        Route::post("protection/try", |ctx| Box::pin(inspection_trial::show(ctx)))
            .guard(|ctx, _| inspection_rules::may_read(ctx)),
        Route::get("keys", |ctx| Box::pin(keys::show(ctx))).needs(&LIST_KEYS),
        Route::post(own_keys::PATH, |ctx| Box::pin(own_keys::submit(ctx)))
            .guard(|ctx, _| ctx.may_write("login_policy")),
        Route::get("runs", |ctx| Box::pin(runs::show(ctx))).needs(&LIST_KEYS),
        Route::post("runs/{id}/stop", |ctx| Box::pin(runs::stop(ctx))).needs(&REVOKE_KEY),
        Route::get("keys/new", |ctx| Box::pin(keys::choose_owner(ctx))).needs(&CREATE_KEY),
        Route::post("keys/revoke", |ctx| Box::pin(revoke_selected::keys(ctx)))
            .needs(&LIST_KEYS)
            .needs(&REVOKE_KEY),
        Route::post("people/-/status", |ctx| Box::pin(revoke_selected::accounts(ctx)))
            .needs(&GET_PRINCIPAL)
            .needs(&UPDATE_PRINCIPAL),
        Route::post("keys/{id}/revoke", |ctx| Box::pin(revoke::key(ctx))).needs(&REVOKE_KEY),
        Route::post("people/{id}/disable", |ctx| Box::pin(revoke::set_enabled(ctx, false)))
            .needs(&GET_PRINCIPAL)
            .needs(&UPDATE_PRINCIPAL),
        Route::post("people/{id}/enable", |ctx| Box::pin(revoke::set_enabled(ctx, true)))
            .needs(&GET_PRINCIPAL)
            .needs(&UPDATE_PRINCIPAL),
    ]
}
