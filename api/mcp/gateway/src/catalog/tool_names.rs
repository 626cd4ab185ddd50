//! Finds the tool that a client means by another name than its real one: an alias, or the name that an MCP App knows.
//! The call is then decided, limited and recorded under the real name.

use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_domain::limits;
use only1mcp_domain::model::Upstream;

use super::argument_names::is_api;
use crate::call::Target;
use crate::catalog::Catalog;
use crate::dispatch::Sender;
use crate::json::RawObject;
use crate::ports::CallerInfo;
use crate::protocol::alias::{alias, may_be_alias};
use crate::protocol::{Item, ListKind, Listed, Method, apps, split_name};
use crate::session::Session;

/// Returns the alias under which the caller sees a tool, if it needs one.
pub(crate) fn alias_for(caller: &CallerInfo, tool: &Item) -> Option<String> {
    let renamed = caller.server.as_ref().and_then(|server| server.names.get(&tool.item));
    alias(renamed.unwrap_or(if caller.sees_prefixes() { &tool.item } else { &tool.own_name }), &tool.item)
}

/// Whether the client declared MCP Apps. Only a session's home knows, so other nodes assume that it did.
pub(crate) fn may_host_apps(session: Option<&Arc<Session>>) -> bool {
    session.is_none_or(|session| {
        let extensions = RawObject::of(&session.capabilities).and_then(|all| all.object("extensions"));
        extensions.is_some_and(|all| all.source(apps::EXTENSION).is_some())
    })
}

impl Catalog {
    /// Whether the name of a tool call belongs to no upstream, so that the lists of all must be searched.
    fn lacks_upstream(&self, caller: &CallerInfo, target: &Target) -> bool {
        target.method == Method::CallTool
            && target.upstream.as_ref().and_then(|id| self.directory.upstream(&caller.tenant, id)).is_none()
    }

    /// Whether [`Catalog::resolve_tool`] may change the target.
    pub(crate) fn needs_resolving(&self, caller: &CallerInfo, target: &Target) -> bool {
        let upstream = || target.upstream.as_ref().and_then(|id| self.directory.upstream(&caller.tenant, id));
        target.method == Method::CallTool
            && (target.is_wrapped
                || may_be_alias(&target.requested_name)
                || upstream().is_none_or(|upstream| is_api(&upstream)))
    }

    /// Sets the target's upstream, and the real names of the tool and its arguments.
    pub(crate) async fn resolve_tool(self: &Arc<Self>, sender: &Sender, target: &mut Target) {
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
        let lists = upstreams.iter().map(|upstream| self.last_tools(upstream, session));
        let lists: Vec<Arc<Listed>> = join_all(lists).await.into_iter().flatten().collect();
        let is_offered = |tool: &&Item| {
            tool.own_name.len() <= limits::TOOL_NAME_BYTES_MAX
                && caller.server.as_ref().is_none_or(|server| server.offers(&tool.item))
        };
        let tools = || lists.iter().flat_map(|list| &list.items).filter(is_offered);

        let by_real_name = named.as_ref().and_then(|_| tools().find(|tool| tool.item == target.item));
        let by_alias = || only(tools().filter(|tool| alias_for(caller, tool).as_ref() == Some(name)));
        let by_own_name = || {
            let with_app =
                lists.iter().filter(|list| by_app && list.items.iter().any(|tool| tool.app_role().has_app));
            let called = with_app
                .flat_map(|list| &list.items)
                .filter(|tool| tool.own_name == *name)
                .filter(is_offered);
            only(called.filter(|tool| tool.app_role().is_for_apps))
        };
        let Some(tool) = by_real_name.or_else(by_alias).or_else(by_own_name) else { return };
        // `call_tool` is called by the model.
        let is_reachable = !target.is_wrapped || tool.app_role().is_for_model;
        target.upstream = split_name(&tool.item).map(|(upstream, _)| upstream).filter(|_| is_reachable);
        (target.item, target.own_name) = (tool.item.clone(), tool.own_name.clone());
    }

    /// Falls back to the last known list. Otherwise an outage would send an app's call to another upstream's tool of
    /// the same name.
    async fn last_tools(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        session: Option<&Arc<Session>>,
    ) -> Option<Arc<Listed>> {
        let fetched = self.pool.items(upstream, session, ListKind::Tools).await;
        fetched.ok().or_else(|| self.pool.last_list(upstream, session, ListKind::Tools))
    }
}

fn only<T>(mut candidates: impl Iterator<Item = T>) -> Option<T> {
    candidates.next().filter(|_| candidates.next().is_none())
}
