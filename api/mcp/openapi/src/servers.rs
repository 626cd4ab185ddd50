//! Decides the base URL of a request. The host is always the upstream's, whatever the document names.

use http::Uri;
use serde_json::Value;

use crate::document::{at, cut, items, text};
use crate::errors::CallError;
use crate::operation::Source;
use crate::routing::stays;
use crate::style::{decode, encode};

const SERVERS_MAX: usize = 16;
const SERVER_BYTES_MAX: usize = 256;

/// A URL up to the end of its path, and the fields of its query.
pub(crate) struct Base {
    pub url: String,
    pub query: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct Servers {
    urls: Vec<String>,
    /// Swagger's `basePath`, which applies if the upstream's URL has no path.
    base_path: String,
}

impl Servers {
    pub fn read(root: &Value) -> Self {
        let path = if root.get("openapi").is_none() { text(root, "basePath") } else { "" };
        let segments = cut(path, SERVER_BYTES_MAX).split('/').map(decode).filter(|segment| stays(segment));
        let base_path = segments.map(|segment| format!("/{}", encode(&segment, b"!$&'()*+,;=:@"))).collect();
        Self { urls: urls(root), base_path }
    }

    /// Errors: the upstream's URL is the document's main server, and the operation is served only by others.
    pub fn base(&self, upstream_url: &str, own_servers: &[String]) -> Result<Base, CallError> {
        let base = self.split(upstream_url).ok_or(CallError::BaseUrl)?;
        let is_elsewhere = |url: &String| url.contains("://") && *url != base.url;
        match own_servers.first() {
            Some(url) if self.urls.contains(&base.url) && own_servers.iter().all(is_elsewhere) => {
                Err(CallError::OtherServer(url.clone()))
            }
            _ => Ok(base),
        }
    }

    fn split(&self, upstream_url: &str) -> Option<Base> {
        let url: Uri = upstream_url.parse().ok()?;
        let scheme = url.scheme_str().filter(|scheme| matches!(*scheme, "http" | "https"))?;
        let query = url.query().unwrap_or_default().split_terminator('&').map(str::to_owned).collect();
        let path = Some(url.path().trim_end_matches('/')).filter(|path| !path.is_empty());
        Some(Base {
            url: format!("{scheme}://{}{}", url.authority()?, path.unwrap_or(&self.base_path)),
            query,
        })
    }
}

/// The servers that an operation or its path item names in place of the document's.
pub(crate) fn of_operation(source: &Source<'_>) -> Vec<String> {
    Some(urls(source.operation)).filter(|urls| !urls.is_empty()).unwrap_or_else(|| urls(source.item))
}

fn urls(owner: &Value) -> Vec<String> {
    let servers = items(at(owner, "servers")).iter().take(SERVERS_MAX);
    servers
        .map(|server| cut(text(server, "url"), SERVER_BYTES_MAX).trim_end_matches('/').to_owned())
        .collect()
}
