//! Pages for operators: the cluster, its tenants, and a tenant's sinks and schedules.

mod backups;
mod capacity;
mod cluster;
mod derived;
mod findings;
mod keys;
mod nodes;
mod provision;
mod provision_form;
mod quotas;
mod schedules;
mod sinks;
mod tenant;
mod tenants;

use only1mcp_proto::admin::cluster_methods::{FINISH_UPGRADE, READ_METRICS, STATUS, TRANSFER_LEADER};
use only1mcp_proto::admin::principals_methods::RESET_CREDENTIAL;
use only1mcp_proto::admin::schedules_methods::{LIST_SCHEDULES, RUN_SCHEDULE};
use only1mcp_proto::admin::sinks_methods::{LIST_SINKS, TEST_SINK};
use only1mcp_proto::admin::tenants_methods::{CREATE_TENANT, LIST_TENANTS, PURGE_TENANT, SET_TENANT_STATUS};

pub(crate) use self::quotas::label as quota_label;
use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("cluster", |ctx| Box::pin(cluster::show(ctx))).needs(&READ_METRICS),
        Route::get("cluster/keys", |ctx| Box::pin(keys::show(ctx))).needs(&READ_METRICS),
        Route::get("cluster/backups", |ctx| Box::pin(backups::show(ctx))).needs(&READ_METRICS),
        Route::get("cluster/capacity", |ctx| Box::pin(capacity::show(ctx))).needs(&STATUS),
        Route::get("cluster/nodes/{id}", |ctx| Box::pin(nodes::show(ctx))).needs(&READ_METRICS),
        Route::post("cluster/nodes/{id}/lead", |ctx| Box::pin(nodes::lead(ctx))).needs(&TRANSFER_LEADER),
        Route::post("cluster/upgrade", |ctx| Box::pin(cluster::finish_upgrade(ctx))).needs(&FINISH_UPGRADE),
        Route::get("tenants", |ctx| Box::pin(tenants::list(ctx))).needs(&LIST_TENANTS),
        // No tenant has the id `-`.
        Route::get("tenants/-/new", |ctx| Box::pin(provision::start(ctx))).needs(&CREATE_TENANT),
        Route::post("tenants/-/new", |ctx| Box::pin(provision::submit(ctx))).needs(&CREATE_TENANT),
        Route::get("tenants/{id}", |ctx| Box::pin(tenant::show(ctx))).needs(&LIST_TENANTS),
        Route::post("tenants/{id}/suspend", |ctx| Box::pin(tenant::suspend(ctx))).needs(&SET_TENANT_STATUS),
        Route::post("tenants/{id}/purge", |ctx| Box::pin(tenant::purge(ctx))).needs(&PURGE_TENANT),
        Route::post("tenants/{id}/resume", |ctx| Box::pin(tenant::resume(ctx))).needs(&SET_TENANT_STATUS),
        Route::post("tenants/{id}/invite", |ctx| Box::pin(tenant::invite(ctx)))
            .needs(&LIST_TENANTS)
            .needs(&RESET_CREDENTIAL),
        Route::get("sinks", |ctx| Box::pin(sinks::list(ctx))).needs(&LIST_SINKS),
        Route::post("sinks/{id}/test", |ctx| Box::pin(sinks::test(ctx))).needs(&TEST_SINK).needs(&LIST_SINKS),
        Route::get("sinks/schedules", |ctx| Box::pin(schedules::list(ctx))).needs(&LIST_SCHEDULES),
        Route::post("sinks/schedules/{id}/run", |ctx| Box::pin(schedules::run(ctx))).needs(&RUN_SCHEDULE),
    ]
}
