//! Sends requests that each state version, capabilities and log level, and answers those that the version has dropped.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use http::HeaderMap;
use only1mcp_mcp_protocol::headers::Mirrored;
use only1mcp_mcp_protocol::json::code::{HEADER_MISMATCH, UNSUPPORTED_VERSION};
use only1mcp_mcp_protocol::json::{
    CANCELLED, Line, Message, RawObject, SendState, notification, number, raw, request, string,
};
use only1mcp_mcp_protocol::modern::{CAPABILITIES, CLIENT_INFO, LOG_LEVEL, PROTOCOL_VERSION};
use only1mcp_mcp_protocol::{ListKind, Version, headers, implementation, trace};
use only1mcp_mcp_runtime::PAGES_MAX;
use parking_lot::{Mutex, MutexGuard};
use serde_json::value::RawValue;
use tokio::sync::oneshot;
use tokio_util::sync::DropGuard;

use crate::error::{UpstreamError, is_end_of_list};
use crate::exchange::{Exchange, Inbox, LinkContext, result_of};
use crate::handshake::{InitializeParams, Offers};
use crate::http::Check;
use crate::modern::channel::Channel;

const DISCOVER: &str = "server/discover";

pub(crate) struct ModernLink {
    pub(crate) carrier: Channel,
    pub(crate) link_context: LinkContext,
    pub(crate) capabilities: RawObject,
    /// Its client speaks this version too.
    pub(super) has_modern_client: bool,
    next: AtomicU64,
    kept: Mutex<ClientState>,
}

#[derive(Default)]
pub(crate) struct ClientState {
    log_level: Option<Box<RawValue>>,
    /// The arguments that tools want in headers. `None` before the first call.
    mirrored: Option<HashMap<String, Vec<Mirrored>>>,
    pub(super) questions: HashMap<u64, oneshot::Sender<RawObject>>,
    pub(crate) subscriptions: HashMap<String, DropGuard>,
}

/// The call that requests are made for.
pub(crate) struct CallContext<'a> {
    pub(super) inbox: &'a Inbox,
    /// Every round of the call carries them.
    headers: HeaderMap,
    pub(crate) send_state: SendState,
}

/// A request that is cancelled if it is dropped before its answer. Over HTTP the end of its stream does that.
pub(crate) struct SentRequest<'a> {
    link: &'a ModernLink,
    unanswered: Option<u64>,
    pub(super) exchange: Exchange,
}

impl Drop for SentRequest<'_> {
    fn drop(&mut self) {
        if let (Some(id), Channel::Stdio(stdio)) = (self.unanswered, &self.link.carrier) {
            let (stdio, params) = (stdio.clone(), RawObject::default().with("requestId", number(id)));
            self.link
                .link_context
                .spawn(async move { stdio.send(&notification(CANCELLED, Some(params.to_raw()))).await });
        }
    }
}

impl ModernLink {
    /// Errors: also if the upstream does not speak this version.
    pub(crate) async fn discover(
        carrier: Channel,
        link_context: LinkContext,
        initialize: &InitializeParams,
    ) -> Result<(Arc<Self>, Offers), UpstreamError> {
        let mut capabilities = RawObject::of(&initialize.capabilities).unwrap_or_default();
        // Tasks of the earlier versions are not those of this one.
        capabilities.remove("tasks");
        let has_modern_client = initialize.version == Version::SESSIONLESS;
        let link = Arc::new(Self {
            carrier,
            link_context,
            capabilities,
            has_modern_client,
            next: AtomicU64::new(2),
            kept: Mutex::default(),
        });
        let discover = || link.ask(DISCOVER, RawObject::default());
        let result = match discover().await {
            // Only a server of this era says so, perhaps one of several behind a balancer.
            Err(UpstreamError::Refused { code: UNSUPPORTED_VERSION, .. }) => discover().await?,
            result => result?,
        };
        let versions: Vec<String> =
            serde_json::from_value(result.sorted("supportedVersions")).unwrap_or_default();
        let version = versions.into_iter().find(|version| version == Version::SESSIONLESS.text());
        let offers = version.and_then(|version| Offers::of(version, &result));
        let offers = offers.ok_or(UpstreamError::Protocol { why: "it does not speak 2026-07-28" })?;
        if let Channel::Http(http) = &link.carrier {
            let params = link.with_meta(RawObject::default(), 0);
            let headers = headers::of_request(DISCOVER, &params, &[]);
            http.wire.check.get_or_init(|| Check { method: DISCOVER, params, headers });
        }
        link.listen_for_changes(&offers);
        Ok((link, offers))
    }

    pub(crate) fn kept(&self) -> MutexGuard<'_, ClientState> {
        self.kept.lock()
    }

    pub(crate) fn next_id(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    pub(crate) fn exchange(self: &Arc<Self>, line: Line, headers: HeaderMap) -> Exchange {
        let link = self.clone();
        Exchange::of(|to| async move {
            let origin = CallContext { inbox: &to, headers, send_state: line.send_state.clone() };
            let answer =
                link.link_context.closed.run_until_cancelled(Box::pin(link.answer(line, &origin))).await;
            answer.unwrap_or(Err(UpstreamError::Closed))
        })
    }

    async fn answer(self: &Arc<Self>, line: Line, to: &CallContext<'_>) -> Result<Message, UpstreamError> {
        let text = bytestring::ByteString::try_from(line.into_bytes()).unwrap_or_default();
        let asked = RawObject::parse(text).unwrap_or_default();
        let (method, params) =
            (asked.text("method").unwrap_or_default(), asked.object("params").unwrap_or_default());
        let uri = || params.text("uri").unwrap_or_default();
        match method.as_str() {
            "logging/setLevel" => self.kept().log_level = params.get("level").map(ToOwned::to_owned),
            "resources/subscribe" => self.subscribe(uri()).await?,
            "resources/unsubscribe" => drop(self.kept().subscriptions.remove(&uri())),
            "tools/call" => return self.call(params, to).await,
            "tasks/update" => return self.round(&method, &params, to).await,
            _ => return self.with_input(&method, params, to).await,
        }
        Ok(Message::with_result(RawObject::default().to_raw()))
    }

    /// Sends one request. If a tool wants other headers than the known ones it has not run, and is called again.
    pub(super) async fn round(
        &self,
        method: &str,
        params: &RawObject,
        to: &CallContext<'_>,
    ) -> Result<Message, UpstreamError> {
        let mirrors = method == "tools/call" && matches!(self.carrier, Channel::Http(_));
        let mut must_list = mirrors && self.kept().mirrored.is_none();
        loop {
            if must_list {
                self.learn_headers().await?;
            }
            let headers = to.send_state.renew(to.headers.clone());
            let mut sent = self.send_with(method, params.clone(), headers, to.send_state.clone()).await;
            let answer = sent.exchange.relay_until_answer(to.inbox).await?;
            sent.unanswered = None;
            if must_list
                || !mirrors
                || !matches!(result_of(&answer), Err(UpstreamError::Refused { code: HEADER_MISMATCH, .. }))
            {
                return Ok(answer);
            }
            must_list = true;
        }
    }

    async fn learn_headers(&self) -> Result<(), UpstreamError> {
        let (mut mirrored, mut params) = (HashMap::new(), RawObject::default());
        let mut seen = BTreeSet::new();
        for _ in 0..PAGES_MAX {
            let page = match self.ask(ListKind::Tools.method(), params.clone()).await {
                Err(error) if is_end_of_list(params.text("cursor").as_deref(), &error) => break,
                page => page?,
            };
            let tools = page.array("tools").unwrap_or_default();
            mirrored.extend(
                tools
                    .iter()
                    .filter_map(|tool| Some((RawObject::of(tool)?.text("name")?, headers::of_tool(tool)?)))
                    .filter(|(name, marked)| name.len() <= headers::TEXT_BYTES_MAX && !marked.is_empty())
                    .take(headers::TOOLS_MAX - mirrored.len()),
            );
            let Some(cursor) = page.text("nextCursor").filter(|next| seen.insert(next.clone())) else {
                break;
            };
            params.set("cursor", string(&cursor));
        }
        self.kept().mirrored = Some(mirrored);
        Ok(())
    }

    pub(crate) async fn ask(&self, method: &str, params: RawObject) -> Result<RawObject, UpstreamError> {
        self.ask_within(SendState::default(), method, params).await
    }

    /// Asks about a call that has started, with its cookies.
    pub(super) async fn ask_within(
        &self,
        call: SendState,
        method: &str,
        params: RawObject,
    ) -> Result<RawObject, UpstreamError> {
        let mut sent = self.send_with(method, params, HeaderMap::new(), call).await;
        sent.unanswered = None;
        result_of(&sent.exchange.answer().await?)
    }

    pub(crate) async fn send(&self, method: &str, params: RawObject) -> SentRequest<'_> {
        self.send_with(method, params, HeaderMap::new(), SendState::default()).await
    }

    /// Adds what every request has to state.
    fn with_meta(&self, params: RawObject, id: u64) -> RawObject {
        let mut meta = params
            .object("_meta")
            .unwrap_or_default()
            .with(PROTOCOL_VERSION, string(Version::SESSIONLESS.text()))
            .with(CLIENT_INFO, implementation());
        if meta.source(CAPABILITIES).is_none() {
            meta.set(CAPABILITIES, raw(&self.capabilities));
        }
        if let Some(level) = self.kept().log_level.clone() {
            meta.set(LOG_LEVEL, level);
        }
        if meta.source("progressToken").is_some() {
            meta.set("progressToken", number(id));
        }
        params.with("_meta", meta.to_raw())
    }

    async fn send_with(
        &self,
        method: &str,
        params: RawObject,
        more: HeaderMap,
        send_state: SendState,
    ) -> SentRequest<'_> {
        let id = self.next_id();
        let params = self.with_meta(params, id);
        let line = request(number(id), method, RawValue::NULL.to_owned()).to_line_with("params", &params);
        let line = line.tracked_by(send_state);
        let exchange = match &self.carrier {
            Channel::Http(http) => {
                let (kept, tool) = (self.kept(), params.text("name").filter(|_| method == "tools/call"));
                let marked = tool.and_then(|tool| kept.mirrored.as_ref()?.get(&tool)).map(Vec::as_slice);
                let mut headers = headers::of_request(method, &params, marked.unwrap_or_default());
                headers.extend(more);
                headers.extend(trace::headers(&params));
                http.exchange(id, line, headers)
            }
            Channel::Stdio(stdio) => stdio.exchange(id, line).await,
        };
        SentRequest { link: self, unanswered: Some(id), exchange }
    }
}
