//! Clients whose id is the URL of a metadata document. The URL is untrusted, so it is fetched only from public hosts
//! and with bounded concurrency. Source: draft-ietf-oauth-client-id-metadata-document.

use std::sync::Arc;

use http::header::{ACCEPT, USER_AGENT};
use http::{Request, StatusCode};
use only1mcp_domain::limits;
use only1mcp_identity::{Fetch, RecentCache};
use serde_json::Value;
use tokio::sync::Semaphore;
use url::Url;

use crate::register::Client;
use crate::site::Site;

const BYTES_MAX: usize = 5 << 10;
const FETCHES_MAX: usize = 16;

pub(crate) struct ClientDocuments {
    fetch: Arc<dyn Fetch>,
    fetches: Semaphore,
    known: RecentCache<Client>,
}

impl ClientDocuments {
    pub(crate) fn new(fetch: Arc<dyn Fetch>) -> Self {
        Self { fetch, fetches: Semaphore::new(FETCHES_MAX), known: RecentCache::default() }
    }

    /// Errors: the reason, phrased to follow a colon.
    pub(crate) async fn client(&self, site: &Site, id: &str) -> Result<Client, String> {
        match site.state.login_policy(&site.tenant.id).and_then(|policy| policy.client_documents.get(id)) {
            Some(pinned) => read(id, pinned.as_bytes()),
            None => self.known.get(id, self.fetch(id)).await,
        }
    }

    async fn fetch(&self, id: &str) -> Result<Client, String> {
        let is_plain = Url::parse(id).is_ok_and(|url| {
            let has_more = url.fragment().is_some() || !url.username().is_empty() || url.password().is_some();
            url.as_str() == id
                && url.scheme() == "https"
                && url.domain().is_some()
                && url.path() != "/"
                && !has_more
        });
        if !is_plain || id.len() > limits::URL_BYTES_MAX {
            return Err("its address is not https with a host name and a path".to_owned());
        }
        let _turn =
            self.fetches.try_acquire().map_err(|_| "too many documents are being fetched; try again")?;
        let request = Request::get(id).header(ACCEPT, "application/json").header(USER_AGENT, "only1mcp");
        let answer = self.fetch.send(request.body(Vec::new()).map_err(|error| error.to_string())?).await;
        match answer {
            Ok(answer) if answer.status() == StatusCode::OK => read(id, answer.body()),
            _ => {
                Err(format!("the gateway cannot fetch {id}; an administrator can add it to client_documents"))
            }
        }
    }
}

fn read(id: &str, text: &[u8]) -> Result<Client, String> {
    if text.len() > BYTES_MAX {
        return Err("it is larger than 5 KiB".to_owned());
    }
    let document: Value = serde_json::from_slice(text).map_err(|_| "it is not JSON")?;
    if document.get("client_id").and_then(Value::as_str) != Some(id) {
        return Err("its client_id is not its own address".to_owned());
    }
    Client::read(text).map_err(|(_, why)| why)
}
