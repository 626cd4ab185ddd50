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
        Route::get("cluster", |visit| Box::pin(cluster::show(visit))).needs(&READ_METRICS),
        Route::get("cluster/keys", |visit| Box::pin(keys::show(visit))).needs(&READ_METRICS),
        Route::get("cluster/backups", |visit| Box::pin(backups::show(visit))).needs(&READ_METRICS),
        Route::get("cluster/capacity", |visit| Box::pin(capacity::show(visit))).needs(&STATUS),
        Route::get("cluster/nodes/{id}", |visit| Box::pin(nodes::show(visit))).needs(&READ_METRICS),
        Route::post("cluster/nodes/{id}/lead", |visit| Box::pin(nodes::lead(visit))).needs(&TRANSFER_LEADER),
        Route::post("cluster/upgrade", |visit| Box::pin(cluster::finish_upgrade(visit)))
            .needs(&FINISH_UPGRADE),
        Route::get("tenants", |visit| Box::pin(tenants::list(visit))).needs(&LIST_TENANTS),
        // No tenant has the id `-`.
        Route::get("tenants/-/new", |visit| Box::pin(provision::start(visit))).needs(&CREATE_TENANT),
        Route::post("tenants/-/new", |visit| Box::pin(provision::submit(visit))).needs(&CREATE_TENANT),
        Route::get("tenants/{id}", |visit| Box::pin(tenant::show(visit))).needs(&LIST_TENANTS),
        Route::post("tenants/{id}/suspend", |visit| Box::pin(tenant::suspend(visit)))
            .needs(&SET_TENANT_STATUS),
        Route::post("tenants/{id}/purge", |visit| Box::pin(tenant::purge(visit))).needs(&PURGE_TENANT),
        Route::post("tenants/{id}/resume", |visit| Box::pin(tenant::resume(visit))).needs(&SET_TENANT_STATUS),
        Route::post("tenants/{id}/invite", |visit| Box::pin(tenant::invite(visit)))
            .needs(&LIST_TENANTS)
            .needs(&RESET_CREDENTIAL),
        Route::get("sinks", |visit| Box::pin(sinks::list(visit))).needs(&LIST_SINKS),
        Route::post("sinks/{id}/test", |visit| Box::pin(sinks::test(visit)))
            .needs(&TEST_SINK)
            .needs(&LIST_SINKS),
        Route::get("sinks/schedules", |visit| Box::pin(schedules::list(visit))).needs(&LIST_SCHEDULES),
        Route::post("sinks/schedules/{id}/run", |visit| Box::pin(schedules::run(visit))).needs(&RUN_SCHEDULE),
    ]
}
