//! What the page for developers needs of the node.

use only1mcp_login::StartOptions;

use crate::config::NodeConfig;

pub fn options(config: &NodeConfig) -> StartOptions {
    let packaged =
        || std::env::current_exe().ok()?.parent()?.parent().map(|root| root.join("share/only1mcp/clients"));
    let clients_dir = config.http.clients_dir.clone().or_else(packaged);
    StartOptions { clients_dir, has_tls: config.http.tls.is_some() }
}
