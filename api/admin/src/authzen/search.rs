//! AuthZEN's searches: the evaluation of every candidate, in the order of their names. A page token holds the last name
//! that was looked at, so any node continues, each page on its own fresh state.

use std::collections::BTreeSet;
use std::ops::Bound;

use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ToolPin, Upstream};
use serde::Deserialize;
use serde_json::{Value, json};

use super::evaluate::{Case, Evaluator};
use super::request::{EvaluationContext, ParsedEvaluation, ResourceKind, needed, object};
use crate::error::AdminError;
use crate::page::{Cursor, filter_digest, page_size};
use crate::wire;

#[derive(Deserialize)]
struct PagedRequest {
    page: Option<PageParams>,
}

#[derive(Deserialize, Default)]
struct PageParams {
    token: Option<String>,
    limit: Option<u32>,
}

/// The page that is asked for.
struct SearchPage {
    after: Option<String>,
    size: usize,
    /// A token is good for the same question only.
    filter: [u8; 16],
}

impl Evaluator<'_> {
    pub(super) fn subjects(&self, body: &str) -> Result<Value, AdminError> {
        let (parts, default) = (ParsedEvaluation::read(body)?, EvaluationContext::default());
        let setting = parts.context.as_ref().unwrap_or(&default);
        let kind = needed("subject", parts.subject.as_ref())?.kind;
        let action = needed("action", parts.action.as_ref())?;
        let resource = needed("resource", parts.resource.as_ref())?;
        let (id, tenant) = (resource.id()?, setting.tenant(self.call));
        resource.kind.action(&action.name, id)?;
        self.authorize(tenant, None)?;
        let wanted = self.wanted(body, &parts)?;
        let start = wire::start::<PrincipalId>(tenant, wanted.after.as_deref())?;
        let all = self.view.state.principals.range((start, Bound::Unbounded));
        let candidates = all.take_while(|((of, _), _)| of == tenant).map(|((_, principal), _)| principal);
        self.page(&wanted, candidates, |principal| {
            let (arguments, action) = (action.arguments.as_ref(), &action.name);
            let case =
                Case { subject: (kind, principal), action, arguments, resource: (resource, id), setting };
            Ok(self.decide(case)?.ok().map(|()| json!({"type": kind, "id": principal.as_str()})))
        })
    }

    pub(super) fn resources(&self, body: &str) -> Result<Value, AdminError> {
        let (parts, default) = (ParsedEvaluation::read(body)?, EvaluationContext::default());
        let setting = parts.context.as_ref().unwrap_or(&default);
        let subject = needed("subject", parts.subject.as_ref())?;
        let action = needed("action", parts.action.as_ref())?;
        let resource = needed("resource", parts.resource.as_ref())?;
        let (principal, tenant) = (subject.id()?, setting.tenant(self.call));
        resource.kind.action(&action.name, "")?;
        self.authorize(tenant, Some(&principal))?;
        let (kind, (candidates, unlisted)) = match resource.kind {
            ResourceKind::Tool => ("tool", self.known_tools(tenant)),
            ResourceKind::Tenant => ("tenant", (BTreeSet::from([tenant.to_string()]), 0)),
            ResourceKind::Prompt | ResourceKind::Resource => {
                return Err(AdminError::invalid("resource.type", "only tool and tenant can be searched"));
            }
        };
        let wanted = self.wanted(body, &parts)?;
        let rest = candidates.iter().filter(|id| wanted.after.as_ref().is_none_or(|after| *id > after));
        let mut page = self.page(&wanted, rest, |id| {
            let (subject, arguments) = ((subject.kind, &principal), action.arguments.as_ref());
            let case = Case { subject, action: &action.name, arguments, resource: (resource, id), setting };
            Ok(self.decide(case)?.ok().map(|()| json!({"type": kind, "id": id})))
        })?;
        if let Some(page) = page.as_object_mut().filter(|_| unlisted > 0) {
            page.insert("context".to_owned(), json!({"unlisted_upstreams": unlisted}));
        }
        Ok(page)
    }

    pub(super) fn actions(&self, body: &str) -> Result<Value, AdminError> {
        let (parts, default) = (ParsedEvaluation::read(body)?, EvaluationContext::default());
        let setting = parts.context.as_ref().unwrap_or(&default);
        let subject = needed("subject", parts.subject.as_ref())?;
        let resource = needed("resource", parts.resource.as_ref())?;
        let (principal, id, wanted) = (subject.id()?, resource.id()?, self.wanted(body, &parts)?);
        let candidates = BTreeSet::from_iter(resource.kind.actions());
        let rest =
            candidates.into_iter().filter(|name| wanted.after.as_deref().is_none_or(|after| *name > after));
        self.page(&wanted, rest, |action| {
            let subject = (subject.kind, &principal);
            let case = Case { subject, action, arguments: None, resource: (resource, id), setting };
            Ok(self.decide(case)?.ok().map(|()| json!({"name": action})))
        })
    }

    /// Returns the tools that are pinned or that this node has seen, and of how many enabled upstreams it knows neither.
    fn known_tools(&self, tenant: &TenantId) -> (BTreeSet<String>, usize) {
        let (mut tools, mut unlisted) = (BTreeSet::new(), 0);
        for upstream in self.view.policy.mcp_upstreams(tenant).into_iter().filter(|upstream| upstream.enabled)
        {
            let pins = self.pins(upstream);
            if pins.is_empty() {
                match self.core.ports.host.known_tools(&upstream.tenant, &upstream.id) {
                    Some(seen) => tools.extend(seen.iter().cloned()),
                    None => unlisted += 1,
                }
            }
            let approved = pins.into_iter().filter(|pin| !pin.approved.is_empty());
            tools.extend(approved.map(|pin| format!("{}__{}", upstream.id, pin.tool)));
        }
        (tools, unlisted)
    }

    fn pins(&self, upstream: &Upstream) -> Vec<&ToolPin> {
        let Ok(prefix) = RecordId::new(format!("{}/", upstream.id)) else { return Vec::new() };
        let from = self.view.state.plain.tool_pins.range((upstream.tenant.clone(), prefix)..);
        let pins = from.map(|(_, pin)| &pin.value);
        pins.take_while(|pin| pin.tenant == upstream.tenant && pin.upstream == upstream.id).collect()
    }

    fn wanted(&self, body: &str, parts: &ParsedEvaluation<'_>) -> Result<SearchPage, AdminError> {
        let PageParams { token, limit } = object::<PagedRequest>("page", body)?.page.unwrap_or_default();
        let most = u32::try_from(limits::PAGE_ROWS_MAX).unwrap_or(u32::MAX);
        let size = page_size(limit.unwrap_or(0).min(most))?;
        let action = parts.action.as_ref().map(|action| (&action.name, action.arguments_text));
        let question = format!("{:?}", (&parts.subject, action, &parts.resource, &parts.context));
        let filter = filter_digest(self.call, &[&question]);
        let cursor =
            token.filter(|token| !token.is_empty()).map(|token| Cursor::open(&token, self.view, filter));
        Ok(SearchPage { after: cursor.transpose()?.map(|cursor| cursor.after), size, filter })
    }

    /// `result` returns what stands for a candidate that is allowed. If few are, a page may end before it is full.
    fn page<'c, T: AsRef<str> + ?Sized + 'c>(
        &self,
        wanted: &SearchPage,
        candidates: impl Iterator<Item = &'c T>,
        result: impl Fn(&'c T) -> Result<Option<Value>, AdminError>,
    ) -> Result<Value, AdminError> {
        let (mut results, mut last, mut next_token) = (Vec::new(), "", String::new());
        for (looked_at, candidate) in candidates.enumerate() {
            let found = result(candidate)?;
            if looked_at == limits::PAGE_LOOKED_AT_MAX || (found.is_some() && results.len() == wanted.size) {
                let cursor = Cursor { log_index: self.view.state.last_applied, after: last.to_owned() };
                next_token = cursor.seal(self.view, wanted.filter).ok_or(AdminError::Unavailable)?;
                break;
            }
            results.extend(found);
            last = candidate.as_ref();
        }
        Ok(json!({"page": {"next_token": next_token, "count": results.len()}, "results": results}))
    }
}
