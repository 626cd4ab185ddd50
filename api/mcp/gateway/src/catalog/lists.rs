//! Merged lists of all upstreams of a tenant. The upstreams are asked at the same time, and the items are filtered by
//! the evaluator that guards the calls.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use only1mcp_domain::State;
use only1mcp_domain::decide::{Evidence, Hints};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{PinKind, Upstream};
use only1mcp_domain::tokens::DeliveredKind;
use only1mcp_mcp_protocol::apps::AppRole;
use only1mcp_mcp_protocol::json::{RawObject, RpcError, code, raw, string};
use only1mcp_mcp_protocol::older::adapt_tool;
use only1mcp_mcp_protocol::{Cursor, Item, ListKind, Listed, Version, expose_uri};
use only1mcp_mcp_sessions::{Session, hides_data};
use only1mcp_pipeline::estimate_tokens;
use serde_json::json;
use serde_json::value::RawValue;

use crate::catalog::decoys::decoy_tools;
use crate::catalog::definition::as_pinned;
use crate::catalog::tool_names::{alias_for, may_host_apps};
use crate::catalog::unpinned::as_unpinned;
use crate::catalog::upstream_login::login_tool;
use crate::catalog::virtual_server::as_offered;
use crate::catalog::{Catalog, SkillView};
use crate::ports::CallerInfo;
use crate::request::{GatewayCall, Sender};

const UNAVAILABLE: &str = "only1mcp/unavailable";

pub(crate) struct Gathered {
    state: Arc<State>,
    /// The version of the client, if it checks the items against its schema.
    version: Option<Version>,
    /// Without a list: the caller has to log in there.
    pub(super) lists: Vec<(Arc<Upstream>, Option<Arc<Listed>>)>,
    /// The upstreams whose tools end with the login tool.
    logins: BTreeSet<UpstreamId>,
    /// The decoy tools that follow each upstream's own.
    decoys: BTreeMap<UpstreamId, Vec<Item>>,
    pub(super) unavailable: Vec<serde_json::Value>,
}

impl Gathered {
    /// `None` if the upstream's list of this kind is not pinned.
    fn pin_kind(&self, upstream: &Upstream, kind: ListKind) -> Option<PinKind> {
        kind.pin_kind().filter(|kind| self.state.pins_kind(upstream, *kind))
    }
}

pub(crate) struct Shown<'g> {
    upstream: &'g UpstreamId,
    ordinal: u32,
    /// Its real name; `None` for the tool that logs in.
    pub(crate) item: Option<&'g str>,
    pub(crate) raw: Cow<'g, RawValue>,
    definition: Option<&'g Item>,
}

impl Shown<'_> {
    pub(crate) fn app_role(&self) -> AppRole {
        self.definition.map_or(AppRole::DEFAULT, Item::app_role)
    }
}

impl Catalog {
    /// Returns one page of a merged list as a JSON-RPC result. An upstream that fails hides only its own items, and the
    /// result names it.
    /// Errors: `INVALID_PARAMS` for a cursor that this gateway did not issue.
    pub(crate) async fn list(
        self: &Arc<Self>,
        sender: &Sender,
        kind: ListKind,
        params: &RawObject,
    ) -> Result<RawObject, RpcError> {
        let (caller, session) = (&*sender.caller, sender.session.as_ref());
        let invalid = || RpcError::new(code::INVALID_PARAMS, "the cursor is not valid");
        let from = match params.get("cursor") {
            None => None,
            Some(_) => {
                let text = params.text("cursor").ok_or_else(invalid)?;
                Some(Cursor::parse(kind, &text).ok_or_else(invalid)?)
            }
        };
        // The form of a web address depends on the lists of all upstreams.
        let first = from.as_ref().filter(|_| !matches!(kind, ListKind::Resources | ListKind::Templates));
        let mut gathered = self.gather(caller, session, kind, first.map(|from| &from.upstream)).await;
        gathered.version = Some(sender.version);
        let is_before = |one: &Shown<'_>| {
            from.as_ref().is_some_and(|from| (one.upstream, one.ordinal) < (&from.upstream, from.ordinal))
        };
        let mut shown = self.shown(caller, kind, &gathered).filter(|one| !is_before(one));
        let search = (kind == ListKind::Tools && from.is_none())
            .then(|| self.search_in_place_of(caller, &gathered, may_host_apps(session)))
            .flatten();
        let (page, next) = match search {
            Some(search) => (search, None),
            None => {
                let page: Vec<_> = shown.by_ref().take(self.config.list_page_items_max).collect();
                if kind == ListKind::Tools {
                    self.count_definitions(caller, page.iter());
                }
                let next =
                    shown.next().map(|one| Cursor { upstream: one.upstream.clone(), ordinal: one.ordinal });
                if kind == ListKind::Skills {
                    (Box::pin(self.inspected_skills(caller, page)).await, next)
                } else {
                    (page.into_iter().map(|one| one.raw).collect(), next)
                }
            }
        };
        let unavailable = &gathered.unavailable;
        let mut result = RawObject::default();
        result.set_array(kind.member(), &page);
        if let Some(next) = next {
            result.set("nextCursor", string(&next.text(kind)));
        }
        if !unavailable.is_empty() {
            result.set("_meta", RawObject::default().with(UNAVAILABLE, raw(&unavailable)).to_raw());
        }
        Ok(result)
    }

    pub(super) fn count_definitions<'a>(
        &self,
        caller: &CallerInfo,
        tools: impl Iterator<Item = &'a Shown<'a>>,
    ) {
        let mut tokens = tools.filter_map(|tool| Some((tool.item?, estimate_tokens(tool.raw.get()))));
        self.policy.count_delivered(caller, DeliveredKind::Definitions, &mut tokens);
    }

    /// Gets the lists of the caller's upstreams, from the one with the id `from` on.
    pub(crate) async fn gather(
        self: &Arc<Self>,
        caller: &CallerInfo,
        session: Option<&Arc<Session>>,
        kind: ListKind,
        from: Option<&UpstreamId>,
    ) -> Gathered {
        let mut upstreams = self.directory.offered_to(caller);
        let patience = self.pool.start_patience(&upstreams);
        upstreams.retain(|upstream| from.is_none_or(|from| upstream.id >= *from));
        self.gather_from(&caller.tenant, upstreams, session, kind, patience).await
    }

    pub(super) async fn gather_from(
        self: &Arc<Self>,
        tenant: &TenantId,
        upstreams: Vec<Arc<Upstream>>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
        patience: Duration,
    ) -> Gathered {
        let fetched = join_all(upstreams.iter().map(|upstream| async move {
            let list = self.pool.items_within(upstream, session, kind, patience).await;
            (kind == ListKind::Tools && self.offers_login(session, upstream, list.as_ref().err()).await, list)
        }))
        .await;
        let mut gathered = Gathered {
            state: self.cluster.state(),
            version: None,
            lists: Vec::new(),
            logins: BTreeSet::new(),
            decoys: BTreeMap::new(),
            unavailable: Vec::new(),
        };
        for (upstream, (offers_login, fetched)) in upstreams.into_iter().zip(fetched) {
            gathered.logins.extend(offers_login.then(|| upstream.id.clone()));
            let list = match fetched {
                Ok(list) => Some(list),
                Err(error) => {
                    gathered
                        .unavailable
                        .push(json!({"upstream": upstream.id.as_str(), "error": error.to_string()}));
                    if !offers_login {
                        continue;
                    }
                    None
                }
            };
            if let Some(list) = list.as_ref().filter(|_| gathered.pin_kind(&upstream, kind).is_some()) {
                self.review(&upstream, kind, list);
            }
            if let Some(list) = list.as_ref().filter(|_| kind == ListKind::Tools) {
                let decoys = decoy_tools(&gathered.state, tenant, &upstream.id, list);
                gathered.decoys.extend((!decoys.is_empty()).then(|| (upstream.id.clone(), decoys)));
            }
            gathered.lists.push((upstream, list));
        }
        gathered
    }

    /// Returns what the caller may see, as its virtual server shows it.
    pub(crate) fn shown<'g>(
        &'g self,
        caller: &'g CallerInfo,
        kind: ListKind,
        gathered: &'g Gathered,
    ) -> impl Iterator<Item = Shown<'g>> {
        let is_older = gathered.version.is_some_and(|version| version < Version::SESSIONLESS);
        let contested = Arc::new(self.contested_links(caller, gathered));
        gathered.lists.iter().flat_map(move |(upstream, list)| {
            let contested = contested.clone();
            let pin_kind = gathered.pin_kind(upstream, kind);
            let decoys = gathered.decoys.get(&upstream.id).into_iter().flatten();
            let items = list.iter().flat_map(|list| &list.items).chain(decoys);
            let listed = (0u32..).zip(items).filter_map(move |(ordinal, item)| {
                let hints = if kind == ListKind::Tools { item.hints() } else { Hints::READING };
                let evidence = self.pipeline.may_list(caller, &item.item, hints)?;
                let mut raw = match pin_kind.filter(|_| !item.is_decoy) {
                    Some(pin_kind) => as_pinned(&gathered.state, upstream, pin_kind, item)?,
                    None if kind.pin_kind().is_some() && !item.is_decoy => Cow::Borrowed(as_unpinned(item)),
                    None => Cow::Borrowed(&*item.raw),
                };
                if kind == ListKind::Skills {
                    let view = SkillView { pipeline: &self.pipeline, caller, upstream: &upstream.id };
                    raw = Cow::Owned(view.skill(&raw)?);
                } else if let Some(server) = &caller.server {
                    raw = Cow::Owned(as_offered(server, kind, item, &raw)?);
                }
                if let Some(alias) = (kind == ListKind::Tools).then(|| alias_for(caller, item)).flatten() {
                    raw = Cow::Owned(RawObject::of(&raw)?.with("name", string(&alias)).to_raw());
                }
                if item.web_start.as_deref().is_some_and(|start| contested.contains(start)) {
                    let prefixed = string(&expose_uri(&upstream.id, &item.own_name));
                    raw = Cow::Owned(RawObject::of(&raw)?.with(kind.name_member(), prefixed).to_raw());
                }
                let mut raw = as_masked(&evidence, raw);
                if is_older && kind == ListKind::Tools && item.needs_adapting() {
                    raw = adapt_tool(&raw).map_or(raw, Cow::Owned);
                }
                Some(Shown {
                    upstream: &upstream.id,
                    ordinal,
                    item: Some(&item.item),
                    raw,
                    definition: Some(item),
                })
            });
            let login =
                gathered.logins.contains(&upstream.id).then(|| Cow::Owned(login_tool(caller, &upstream.id)));
            listed.chain(login.map(|raw| Shown {
                upstream: &upstream.id,
                ordinal: u32::MAX,
                item: None,
                raw,
                definition: None,
            }))
        })
    }

    /// Returns the annotations of the called tool. Those of a pinned upstream are the approved ones, or the call is held back.
    pub(crate) async fn hints_for_call(
        self: &Arc<Self>,
        call: &GatewayCall,
        upstream: &Arc<Upstream>,
    ) -> Option<Hints> {
        let (caller, target) = (&call.caller, &call.target);
        let Some(list) = self.tools_for_call(caller, call.session.as_ref(), upstream, &target.item).await
        else {
            return self.cluster.state().pinned_hints(&caller.tenant, &target.item);
        };
        let tool = list.items.iter().find(|tool| tool.own_name == target.own_name);
        Some(tool.map_or(Hints::UNSTATED, |tool| tool.hints()))
    }

    /// Returns the list in which the tool of a call stands.
    pub(crate) async fn tools_for_call(
        self: &Arc<Self>,
        caller: &CallerInfo,
        session: Option<&Arc<Session>>,
        upstream: &Arc<Upstream>,
        item: &str,
    ) -> Option<Arc<Listed>> {
        self.list_for_call(caller, session, upstream, (ListKind::Tools, item)).await
    }

    /// Returns the list in which the item of a call stands. No upstream is connected to for one that will be refused.
    pub(super) async fn list_for_call(
        self: &Arc<Self>,
        caller: &CallerInfo,
        session: Option<&Arc<Session>>,
        upstream: &Arc<Upstream>,
        (kind, item): (ListKind, &str),
    ) -> Option<Arc<Listed>> {
        let slot = self.pool.slot(upstream, session)?;
        match slot.open_connection().and_then(|open| open.cached_list(kind, &self.config)) {
            None if self.policy.may_call(caller, item) => self.pool.current_list(&slot, session, kind).await,
            cached => cached,
        }
    }
}

/// Returns a tool as it is listed for a caller with this evidence. Clients refuse answers that do not meet the output
/// schema, and those from which a mask takes fields rarely do.
pub(crate) fn as_masked<'t>(evidence: &Evidence, listed: Cow<'t, RawValue>) -> Cow<'t, RawValue> {
    let Some(mut tool) = hides_data(&evidence.masks).then(|| RawObject::of(&listed)).flatten() else {
        return listed;
    };
    tool.remove("outputSchema");
    Cow::Owned(tool.to_raw())
}
