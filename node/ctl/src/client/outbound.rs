//! How `ctl` connects. HTTP requests follow the standard proxy variables. The admin API and mail ignore them, because
//! they are usually set for the internet, and use a proxy only if `ONLY1MCP_PROXY` names one.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use only1mcp_outbound::{Connector, Outbound, Requester, Settings, TlsOptions};

use super::session::Connection;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn connector() -> anyhow::Result<Connector> {
    let connector = Connector::new(CONNECT_TIMEOUT).on_behalf_of(Requester::Operator);
    let Some(proxy) = std::env::var("ONLY1MCP_PROXY").ok().filter(|url| !url.is_empty()) else {
        return Ok(connector);
    };
    let settings = Settings::with_tunnel(&proxy).context("ONLY1MCP_PROXY is not valid")?;
    Ok(connector.with_settings(Arc::new(settings)))
}

impl Connection {
    /// Returns a new client that trusts the system's authorities and `--ca`.
    pub(crate) fn http_client(&self) -> anyhow::Result<Outbound> {
        let authorities = self.ca.as_deref().map(only1mcp_tls::tls::authorities).transpose()?;
        Ok(Outbound::with(connector()?.with_tls(TlsOptions::trusting(&authorities.unwrap_or_default()))))
    }
}
