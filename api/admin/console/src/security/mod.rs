//! Pages for security staff: the audit log with its stories and proofs, alerts, the access explorer, inspection rules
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
pub(crate) mod period;
mod person;
mod recording;
mod revoke;
mod revoke_selected;
mod rows;
mod rule_sets;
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
pub(crate) use revoke::{disable_person_button, revoke_key_button};
pub(crate) use rows::event_table;
pub(crate) use search::unfinished as unfinished_search;

use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("audit", |visit| Box::pin(search::show(visit))).needs(&QUERY_AUDIT),
        Route::get("audit/export", |visit| Box::pin(export::download(visit)))
            .shows_progress(false)
            .needs(&QUERY_AUDIT)
            .needs(&EXPORT_AUDIT),
        Route::get("audit/live", |visit| Box::pin(live::show(visit))).needs(&WATCH_AUDIT),
        Route::get("audit/live/rows", |visit| Box::pin(live::rows(visit))).needs(&WATCH_AUDIT),
        Route::get("audit/events/{index}", |visit| Box::pin(event::show(visit))).needs(&QUERY_AUDIT),
        Route::get("audit/events/{index}/proof", |visit| Box::pin(chain::proof(visit)))
            .shows_progress(false)
            .needs(&PROVE_AUDIT),
        Route::get("audit/events/{index}/story", |visit| Box::pin(story::of_event(visit)))
            .needs(&QUERY_AUDIT),
        Route::get("audit/calls/{id}", |visit| Box::pin(story::of_call(visit))).needs(&QUERY_AUDIT),
        Route::get("audit/calls/{id}/recording", |visit| Box::pin(recording::show(visit)))
            .needs(&READ_RECORDING),
        Route::get("audit/people/{id}", |visit| Box::pin(story::of_person(visit))).needs(&QUERY_AUDIT),
        Route::get("audit/chain", |visit| Box::pin(chain::show(visit))).needs(&GET_CHECKPOINT),
        Route::get("audit/chain/checkpoint", |visit| Box::pin(chain::checkpoint(visit)))
            .shows_progress(false)
            .needs(&GET_CHECKPOINT),
        Route::get("audit/chain/keys", |visit| Box::pin(chain::keys(visit))).needs(&GET_SIGNERS),
        // Alerts are read with the permission of sinks, and their instances with that of a replay.
        Route::get("alerts", |visit| Box::pin(alerts::show(visit))).needs(&LIST_SINKS).needs(&REPLAY_ALERT),
        Route::get("alerts/replay", |visit| Box::pin(alert_replay::show(visit))).needs(&REPLAY_ALERT),
        Route::get("access", |visit| Box::pin(explorer::show(visit))).needs(&WHO_CAN),
        Route::get("protection", |visit| Box::pin(inspection_rules::show(visit)))
            .guard(|visit, _| inspection_rules::may_read(visit)),
        Route::get("protection/findings", |visit| Box::pin(findings::show(visit))).needs(&QUERY_AUDIT),
        Route::get(exemptions::PATH, |visit| Box::pin(exemptions::show(visit)))
            .guard(|visit, _| inspection_rules::may_read(visit)),
        Route::post("protection/exemptions/{id}/remove", |visit| Box::pin(exemptions::remove(visit)))
            .guard(|visit, _| exemptions::may_write(visit)),
        Route::get(exempt::PATH, |visit| Box::pin(exempt::show(visit)))
            .guard(|visit, _| exemptions::may_write(visit) && inspection_rules::may_read(visit)),
        Route::post(exempt::PATH, |visit| Box::pin(exempt::submit(visit)))
            .guard(|visit, _| exemptions::may_write(visit) && inspection_rules::may_read(visit)),
        Route::get(rule_sets::PATH, |visit| Box::pin(rule_sets::show(visit)))
            .guard(|visit, _| rule_sets::may_apply(visit)),
        Route::post(rule_sets::PATH, |visit| Box::pin(rule_sets::submit(visit)))
            .guard(|visit, _| rule_sets::may_apply(visit)),
        Route::get("protection/try", |visit| Box::pin(inspection_trial::show(visit)))
            .guard(|visit, _| inspection_rules::may_read(visit)),
        Route::post("protection/try", |visit| Box::pin(inspection_trial::show(visit)))
            .guard(|visit, _| inspection_rules::may_read(visit)),
        Route::get("keys", |visit| Box::pin(keys::show(visit))).needs(&LIST_KEYS),
        Route::get("keys/new", |visit| Box::pin(keys::choose_owner(visit))).needs(&CREATE_KEY),
        Route::post("keys/revoke", |visit| Box::pin(revoke_selected::keys(visit)))
            .needs(&LIST_KEYS)
            .needs(&REVOKE_KEY),
        Route::post("people/-/status", |visit| Box::pin(revoke_selected::accounts(visit)))
            .needs(&GET_PRINCIPAL)
            .needs(&UPDATE_PRINCIPAL),
        Route::post("keys/{id}/revoke", |visit| Box::pin(revoke::key(visit))).needs(&REVOKE_KEY),
        Route::post("people/{id}/disable", |visit| Box::pin(revoke::set_enabled(visit, false)))
            .needs(&GET_PRINCIPAL)
            .needs(&UPDATE_PRINCIPAL),
        Route::post("people/{id}/enable", |visit| Box::pin(revoke::set_enabled(visit, true)))
            .needs(&GET_PRINCIPAL)
            .needs(&UPDATE_PRINCIPAL),
    ]
}
