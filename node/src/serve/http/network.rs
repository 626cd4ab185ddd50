//! Connects the network rules to the node's configuration, state and audit trail.

use std::sync::Arc;

use anyhow::Context as _;
use only1mcp_cluster::Tasks;
use only1mcp_domain::activity::NoticeKind;
use only1mcp_enforcer::Enforcer;
use only1mcp_network::{Countries, Guard};

use crate::config::NodeConfig;

/// Loads the country database, and reloads it when it changes.
pub fn guard(config: &NodeConfig, tasks: &mut Tasks) -> anyhow::Result<Arc<Guard>> {
    let countries = config.http.country_database.as_deref().map(Countries::open).transpose();
    let countries = countries.context("http.country_database")?.map(Arc::new);
    if let Some(countries) = countries.clone() {
        tasks.restarting("reload_countries", countries, Countries::watch);
    }
    Ok(Arc::new(Guard::new(countries)))
}

/// Enforces the cluster's rules from now on, and reports what they do.
pub fn enforce(guard: &Arc<Guard>, enforcer: &Arc<Enforcer>, tasks: &mut Tasks) {
    let (source, trail) = (enforcer.clone(), enforcer.clone());
    guard.follow(move || source.view().state.clone());
    tasks.restarting("network_rules", (guard.clone(), trail), |(guard, trail)| {
        only1mcp_network::report(guard, move |what| trail.notice(NoticeKind::Alarm, what))
    });
}
