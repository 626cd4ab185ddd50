//! Initializes logging, as text or JSON, and reads the trace exporter's configuration.

mod logging;
mod queue;

use anyhow::Context as _;
use axum::http::{HeaderValue, Uri};
use only1mcp_gateway::Collector;
use tracing_subscriber::EnvFilter;

use crate::config::{LogConfig, TracesConfig};

pub use logging::{end_with, lines_dropped, log_panics, reload_filter, start};

/// Returns the log filter. Errors: its syntax is wrong.
pub fn filter(config: &LogConfig) -> anyhow::Result<EnvFilter> {
    let filter = match std::env::var("RUST_LOG") {
        Ok(filter) => EnvFilter::try_new(&filter),
        Err(_) => EnvFilter::try_new(&config.filter),
    };
    filter.map_err(|error| anyhow::anyhow!("log.filter: {error}"))
}

/// Reads where spans go.
pub fn collector(config: &TracesConfig) -> anyhow::Result<Collector> {
    let url = config.url.parse::<Uri>().ok().filter(|url| matches!(url.scheme_str(), Some("http" | "https")));
    let url = url.context("traces.url is not an http or https address")?;
    let text =
        config.headers_file.as_deref().map(only1mcp_text::read).transpose().context("traces.headers_file")?;
    let header = |line: &str| {
        let (name, value) = line.split_once(':')?;
        let mut value = HeaderValue::from_str(value.trim()).ok()?;
        value.set_sensitive(true);
        Some((name.trim().parse().ok()?, value))
    };
    let lines = text.iter().flat_map(|text| text.lines()).filter(|line| !line.trim().is_empty());
    let headers = lines
        .map(header)
        .collect::<Option<_>>()
        .context("traces.headers_file has a line that is not NAME: VALUE")?;
    Ok(Collector { url, headers })
}
