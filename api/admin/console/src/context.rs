//! One authenticated request, as a handler sees it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use http::{HeaderMap, Method};
use only1mcp_client::AdminClient;
use only1mcp_domain::model::Permission;
use only1mcp_proto::{admin as pb, grpc};
use only1mcp_text::period::ReportingCalendar;
use sha2::{Digest as _, Sha256};

use crate::dispatch::ROOT;
use crate::params::{Params, stays_below, with_query};
use crate::port::ConsolePort;
use crate::route;
use crate::session::Session;

/// The query parameter with which a page loads a deferred part of itself. Links in that part lead to the whole page.
pub(crate) const FRAGMENT_PARAM: &str = "_fragment";

/// The request, its caller and tenant, and the client through which a handler calls the admin services.
pub(crate) struct Context {
    /// Calls the admin services with the person's credentials.
    pub(crate) admin: AdminClient,
    /// Names the calls of `admin`, for asking about their progress.
    pub(crate) progress_id: String,
    /// The tenant in the URL. Only operators can open another one than their own.
    pub(crate) tenant: String,
    /// Who is logged in, and what they may do in `tenant`.
    pub(crate) caller: pb::WhoAmIResponse,
    /// The kinds of records, and what the caller may do with each in `tenant`.
    pub(crate) kinds: Vec<pb::list_kinds_response::Kind>,
    pub(crate) now_ms: u64,
    /// The reporting zone and the fiscal year of `tenant`.
    pub(crate) calendar: ReportingCalendar,
    /// The path below the tenant, still encoded.
    pub(crate) path: String,
    /// The decoded values of the route's `{parameters}`.
    pub(crate) params: Params,
    pub(crate) query: Params,
    /// Empty unless this is a POST.
    pub(crate) form: Params,
    pub(crate) headers: HeaderMap,
    /// The origin of this request, if MCP clients can use it too. The browser chose it, so it is only for display.
    pub(crate) gateway_origin: Option<String>,
    /// The origin at which the browser has this session. The browser chose it, so no credential may be sent there.
    pub(crate) origin: String,
    pub(crate) logins: only1mcp_login::ConsoleLogins,
    pub(crate) session: Session,
    /// For this caller in this tenant.
    pub(crate) cipher: only1mcp_login::FormCipher,
    pub(crate) port: Arc<dyn ConsolePort>,
    pub(crate) writes: AtomicU32,
}

impl Context {
    /// Returns the URL of a path below the tenant. Variable parts of `path` must be encoded with
    /// [`crate::params::segment`].
    pub(crate) fn url(&self, path: &str) -> String {
        format!("{ROOT}/{}/{path}", self.tenant)
    }

    /// Like [`Context::url`], with a query. Parameters with an empty value are left out.
    pub(crate) fn url_with(&self, path: &str, query: &[(&str, &str)]) -> String {
        with_query(&self.url(path), query.iter().copied())
    }

    /// Like [`Context::url_with`], but `None` unless the caller may open that page.
    pub(crate) fn link(&self, path: &str, query: &[(&str, &str)]) -> Option<String> {
        self.may_request(&Method::GET, path).then(|| self.url_with(path, query))
    }

    /// Returns the URL of this page with some parameters replaced. An empty value removes one.
    pub(crate) fn here_with(&self, changes: &[(&str, &str)]) -> String {
        let kept = self.query.iter().filter(|(name, _)| changes.iter().all(|(changed, _)| changed != name));
        let kept = kept.filter(|(name, _)| *name != FRAGMENT_PARAM);
        with_query(&self.url(&self.path), kept.chain(changes.iter().copied()))
    }

    /// Returns whether the URL has [`FRAGMENT_PARAM`].
    pub(crate) fn is_fragment(&self) -> bool {
        !self.query.get(FRAGMENT_PARAM).is_empty()
    }

    /// Returns the URL of a `return` parameter, if it names a page of this tenant that the caller may open.
    pub(crate) fn return_url(&self, target: &str) -> Option<String> {
        let path = target.split_once('?').map_or(target, |(path, _)| path);
        let is_page = target.bytes().all(|byte| byte.is_ascii_graphic())
            && stays_below(path)
            && self.may_request(&Method::GET, path);
        is_page.then(|| self.url(target))
    }

    pub(crate) fn may_request(&self, method: &Method, path: &str) -> bool {
        route::find(method, path).is_some_and(|(route, params)| route.is_open_to(self, &params))
    }

    /// Returns whether the evaluator gives the caller the permission that `rpc` needs.
    pub(crate) fn may<Q, R>(&self, rpc: &grpc::Method<Q, R>) -> bool {
        self.caller.methods.iter().any(|method| method == rpc.name)
    }

    /// Returns whether the caller may read and write the records of a kind.
    pub(crate) fn may_write(&self, kind: &str) -> bool {
        self.kinds.iter().any(|one| one.name == kind && one.may_read && one.may_create)
    }

    pub(crate) fn has(&self, permission: &Permission) -> bool {
        self.caller.permissions.iter().any(|name| name == permission.name())
    }

    /// Returns the options of this request's next write. Its command id is derived from the form, which has a random
    /// field, so a form that is submitted again after a lost response takes effect once. INVARIANT: P8
    pub(crate) fn write_options(&self) -> pb::WriteOptions {
        let mut digest =
            Sha256::new().chain_update(self.writes.fetch_add(1, Ordering::Relaxed).to_be_bytes());
        let pairs = [(self.tenant.as_str(), self.path.as_str())].into_iter().chain(self.form.iter());
        for text in pairs.flat_map(|(name, value)| [name, value]) {
            digest.update((text.len() as u64).to_be_bytes());
            digest.update(text);
        }
        // Without the random field, the server chooses the id.
        let length = if self.form.get(crate::widgets::NONCE_FIELD).is_empty() { 0 } else { 16 };
        let command_id = digest.finalize().into_iter().take(length).collect();
        pb::WriteOptions { command_id, ..Default::default() }
    }

    pub(crate) fn cookie(&self, name: &str) -> Option<&str> {
        cookie(&self.headers, name)
    }
}

pub(crate) fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    only1mcp_login::cookie_values(headers, name).find(|value| !value.is_empty())
}
