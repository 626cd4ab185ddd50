//! Finds the item that a client means by another name than its real one: an alias, or the name that an MCP App knows.
//! The call is then decided, limited and recorded under the real name.

use std::sync::Arc;

use futures_util::future::join_all;
use http::HeaderMap;
use only1mcp_domain::decide::normalize_uri;
use only1mcp_domain::limits;
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::alias::{alias, may_be_alias};
use only1mcp_mcp_protocol::json::RpcError;
use only1mcp_mcp_protocol::{
    Item, ListKind, Listed, Method, Target, apps, check_headers, expose_name, split_name,
};
use only1mcp_mcp_sessions::Session;

use super::argument_names::is_api;
use crate::catalog::Catalog;
use crate::ports::CallerInfo;
use crate::request::Sender;

/// Returns the alias under which the caller sees a tool, if it needs one.
pub(crate) fn alias_for(caller: &CallerInfo, tool: &Item) -> Option<String> {
    let renamed = caller.server.as_ref().and_then(|server| server.names.get(&tool.item));
    alias(renamed.unwrap_or(if caller.sees_prefixes() { &tool.item } else { &tool.own_name }), &tool.item)
}

/// Whether the client declared MCP Apps. Only a session's home knows, so other nodes assume that it did.
pub(crate) fn may_host_apps(session: Option<&Arc<Session>>) -> bool {
    session.is_none_or(|session| apps::is_declared(&session.capabilities))
}

impl Catalog {
    /// Whether the name of a tool call belongs to no upstream, so that the lists of all must be searched.
    fn lacks_upstream(&self, caller: &CallerInfo, target: &Target) -> bool {
        target.method == Method::CallTool
            && target.upstream.as_ref().and_then(|id| self.directory.upstream(&caller.tenant, id)).is_none()
    }

    /// Whether [`Catalog::resolve_tool`] may change the target.
    pub(crate) fn needs_resolving(&self, caller: &CallerInfo, target: &Target) -> bool {
        if target.is_web_link() {
            return true;
        }
        let upstream = || target.upstream.as_ref().and_then(|id| self.directory.upstream(&caller.tenant, id));
        target.method == Method::CallTool
            && (target.is_wrapped
                || may_be_alias(&target.requested_name)
                || upstream().is_none_or(|upstream| is_api(&upstream)))
    }

    /// Sets the target's upstream, and the real names of the tool and its arguments.
    pub(crate) async fn resolve_tool(self: &Arc<Self>, sender: &Sender, target: &mut Target) {
        if target.is_web_link() {
            return Box::pin(self.resolve_link(sender, target)).await;
        }
        if self.needs_resolving(&sender.caller, target) {
            self.resolve_name(sender, target).await;
            Box::pin(self.resolve_arguments(sender, target)).await;
        }
    }

    /// A name that means no tool, or several, stays as it is.
    async fn resolve_name(self: &Arc<Self>, sender: &Sender, target: &mut Target) {
        if !(target.is_wrapped
            || may_be_alias(&target.requested_name)
            || self.lacks_upstream(&sender.caller, target))
        {
            return;
        }
        let (caller, name) = (&*sender.caller, &target.requested_name);
        let session = sender.session.as_ref();
        let by_app = self.lacks_upstream(caller, target) && !target.is_wrapped && may_host_apps(session);
        let named = target.upstream.clone().filter(|_| !self.lacks_upstream(caller, target));
        if named.is_none() && !by_app && !may_be_alias(name) {
            return;
        }
        let mut upstreams = self.directory.offered_to(caller);
        upstreams.retain(|upstream| named.as_ref().is_none_or(|id| *id == upstream.id));
        let lists = upstreams.iter().map(|upstream| self.last_items(upstream, session, ListKind::Tools));
        let lists: Vec<Arc<Listed>> = join_all(lists).await.into_iter().flatten().collect();
        let is_offered = |tool: &&Item| {
            tool.own_name.len() <= limits::TOOL_NAME_BYTES_MAX
                && caller.server.as_ref().is_none_or(|server| server.offers(&tool.item))
        };
        let tools = || lists.iter().flat_map(|list| &list.items).filter(is_offered);

        let by_real_name = named.as_ref().and_then(|_| tools().find(|tool| tool.item == target.item));
        let by_alias = || only(tools().filter(|tool| alias_for(caller, tool).as_ref() == Some(name)));
        let of_apps = || {
            let with_app = lists.iter().filter(|list| by_app && self.offers_app(caller, list));
            let called = with_app.flat_map(|list| &list.items).filter(|tool| tool.own_name == *name);
            called.filter(is_offered).filter(|tool| tool.app_role().is_for_apps)
        };
        let Some(tool) = by_real_name.or_else(by_alias).or_else(|| only(of_apps())) else {
            target.is_ambiguous = of_apps().next().is_some();
            return;
        };
        // `call_tool` is called by the model.
        let is_reachable = !target.is_wrapped || tool.app_role().is_for_model;
        target.upstream = split_name(&tool.item).map(|(upstream, _)| upstream).filter(|_| is_reachable);
        (target.item, target.own_name) = (tool.item.clone(), tool.own_name.clone());
    }

    /// Routes a URI without a prefix, which an app reads, to the one upstream with an app that has such a resource.
    pub(crate) async fn resolve_app_resource(self: &Arc<Self>, sender: &Sender, target: &mut Target) {
        let (caller, session) = (&*sender.caller, sender.session.as_ref());
        let uri = &normalize_uri(&target.requested_name);
        let upstreams = if may_host_apps(session) { self.directory.offered_to(caller) } else { Vec::new() };
        let matches = upstreams.iter().map(|upstream| async move {
            let list = |kind| self.last_items(upstream, session, kind);
            list(ListKind::Tools).await.filter(|tools| self.offers_app(caller, tools))?;
            let (resources, templates) = tokio::join!(list(ListKind::Resources), list(ListKind::Templates));
            let is_listed =
                resources.iter().flat_map(|list| &list.items).any(|one| normalize_uri(&one.own_name) == *uri);
            let mut starts = templates
                .iter()
                .flat_map(|list| &list.items)
                .filter_map(|one| one.own_name.split('{').next());
            Some((&upstream.id, is_listed || starts.any(|start| !start.is_empty() && uri.starts_with(start))))
        });
        let mut found: Vec<_> = join_all(matches).await.into_iter().flatten().collect();
        // A server need not list the parts of its user interface.
        let may_be_unlisted = uri.starts_with("ui://") && !found.iter().any(|(_, is_match)| *is_match);
        found.retain(|(_, is_match)| *is_match || may_be_unlisted);
        target.is_ambiguous = found.len() > 1;
        let [(upstream, _)] = found[..] else { return };
        let item = expose_name(upstream, uri);
        if caller.server.as_ref().is_none_or(|server| server.offers(&item)) {
            (target.upstream, target.item, target.own_name) = (Some(upstream.clone()), item, uri.clone());
        }
    }

    /// Whether the caller may use a tool that shows an app. No request can come from another app.
    fn offers_app(&self, caller: &CallerInfo, tools: &Listed) -> bool {
        tools.items.iter().any(|tool| tool.app_role().has_app && self.policy.may_call(caller, &tool.item))
    }

    /// Falls back to the last known list. Otherwise an outage would send an app's call to another upstream's tool of
    /// the same name.
    pub(super) async fn last_items(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
    ) -> Option<Arc<Listed>> {
        let fetched = self.pool.items(upstream, session, kind).await;
        fetched.ok().or_else(|| self.pool.last_list(upstream, session, kind))
    }

    /// Checks the headers that the tool wants. Returns whether it runs only as a task of 2025-11-25.
    pub(crate) async fn check_tool(
        self: &Arc<Self>,
        sender: &Sender,
        upstream: &Arc<Upstream>,
        target: &Target,
        headers: Option<HeaderMap>,
    ) -> Result<bool, RpcError> {
        let list = self.tools_for_call(&sender.caller, sender.session.as_ref(), upstream, &target.item).await;
        let Some(tool) =
            list.iter().flat_map(|list| &list.items).find(|tool| tool.own_name == target.own_name)
        else {
            return Ok(false);
        };
        if let Some(headers) = headers
            && !tool.mirrored().is_empty()
            && self.policy.may_call(&sender.caller, &target.item)
        {
            check_headers(&headers, target.method.name(), &target.params, tool.mirrored())?;
        }
        Ok(tool.needs_task())
    }
}

fn only<T>(mut candidates: impl Iterator<Item = T>) -> Option<T> {
    candidates.next().filter(|_| candidates.next().is_none())
}
