//! The results that come from the admin services. Each source is empty for a viewer who may not read it.

use only1mcp_design::icons;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Status;

use super::pages::has_words;
use super::results::{Hit, Hits};
use crate::context::Context;
use crate::params::segment;
use crate::people;

pub(super) const HITS: u32 = 8;
/// The API searches all texts of a record, such as an address. Of so many, those with a matching name are shown.
pub(super) const CANDIDATES: u32 = 100;

/// Returns the link to the whole list, if it has more to show.
fn more(ctx: &Context, path: &str, query: &str, next_page_token: &str) -> Option<String> {
    ctx.link(path, &[("q", query)]).filter(|_| !next_page_token.is_empty())
}

pub(super) async fn people(ctx: &Context, query: &str) -> Result<Hits, Status> {
    if !ctx.may(&pb::principals_methods::LIST_PRINCIPALS) {
        return Ok(Hits::default());
    }
    let request = pb::ListPrincipalsRequest {
        tenant: ctx.tenant.clone(),
        search: query.to_owned(),
        page_size: HITS,
        ..Default::default()
    };
    let found = ctx.admin.call_once(request).await?;
    let hit = |principal: &m::Principal| {
        let icon = if principal.kind() == m::PrincipalKind::Service { icons::LuBot } else { icons::LuUser };
        let note = if principal.email.is_empty() { &principal.id } else { &principal.email };
        Hit::new(ctx.url(&format!("people/{}", segment(&principal.id))), icon, &people::name(principal), note)
    };
    let list = found.records.iter().filter_map(|record| record.principal.as_ref()).map(hit).collect();
    Ok(Hits { list, more: more(ctx, "people", query, &found.next_page_token) })
}

pub(super) async fn roles(ctx: &Context, query: &str) -> Result<Hits, Status> {
    if !ctx.may(&pb::roles_methods::LIST_ROLES) {
        return Ok(Hits::default());
    }
    let request = pb::ListRolesRequest {
        tenant: ctx.tenant.clone(),
        search: query.to_owned(),
        skip_generated: true,
        page_size: HITS,
        ..Default::default()
    };
    let found = ctx.admin.call_once(request).await?;
    let hit = |role: &m::Role| {
        Hit::new(
            ctx.url(&format!("roles/{}", segment(&role.id))),
            icons::LuIdCard,
            &people::role_name(role),
            &role.description,
        )
    };
    let list = found.records.iter().filter_map(|record| record.role.as_ref()).map(hit).collect();
    Ok(Hits { list, more: more(ctx, "roles", query, &found.next_page_token) })
}

pub(super) async fn upstreams(ctx: &Context, query: &str) -> Result<Hits, Status> {
    if !ctx.may(&pb::upstreams_methods::LIST_UPSTREAMS) {
        return Ok(Hits::default());
    }
    // A model is called `provider__name`.
    let query = &query.replacen("__", " ", 1);
    let request = pb::ListRecordsRequest {
        kind: "upstream".to_owned(),
        tenant: ctx.tenant.clone(),
        search: query.to_owned(),
        page_size: CANDIDATES,
        ..Default::default()
    };
    let found = ctx.admin.call_once(request).await?;
    let hit = |known: &pb::KnownRecord| {
        let Some(pb::record::Kind::Upstream(upstream)) = &known.record.as_ref()?.kind else { return None };
        let (path, icon) = match upstream.models {
            Some(_) => (crate::models::path(&upstream.id), icons::LuBrain),
            None => (crate::upstreams::path(&upstream.id), icons::LuServer),
        };
        let url = ctx.link(&path, &[])?;
        let models = upstream.models.iter().flat_map(|provider| &provider.models);
        let mut names = models.map(|model| model.name.as_str()).chain([upstream.description.as_str()]);
        let is_found = names.any(|text| has_words(&format!("{} {text}", upstream.id), query));
        is_found.then(|| Hit::new(url, icon, &upstream.id, &upstream.description))
    };
    let mut hits = found.records.iter().filter_map(hit);
    let list = hits.by_ref().take(HITS as usize).collect();
    let has_more = hits.next().is_some() || !found.next_page_token.is_empty();
    Ok(Hits { list, more: ctx.link("records/upstream", &[("q", query)]).filter(|_| has_more) })
}

/// Keys and logins: all of them, or else the viewer's own.
pub(super) async fn keys(ctx: &Context, query: &str) -> Result<Hits, Status> {
    let hit = |url: String, key: &m::ApiKeyInfo, status: &str| {
        let title = if key.label.is_empty() { &key.id } else { &key.label };
        Hit::new(url, icons::LuKeyRound, title, &format!("{}, {status}", key.id))
    };
    if ctx.may(&pb::principals_methods::LIST_KEYS) {
        let request = pb::ListKeysRequest {
            tenant: ctx.tenant.clone(),
            search: query.to_owned(),
            page_size: HITS,
            ..Default::default()
        };
        let found = ctx.admin.call_once(request).await?;
        let list = found.records.iter().filter_map(|record| {
            let key = record.key.as_ref()?;
            Some(hit(ctx.link("keys", &[("key", &key.id)])?, key, &record.status))
        });
        let more = ctx.link("keys", &[("key", query)]).filter(|_| !found.next_page_token.is_empty());
        return Ok(Hits { list: list.collect(), more });
    }
    let own = ctx.admin.call_once(pb::ListOwnKeysRequest::default()).await?;
    let list = own.records.iter().filter_map(|record| {
        let key = record.key.as_ref().filter(|key| has_words(&format!("{} {}", key.id, key.label), query))?;
        Some(hit(
            ctx.link(if key.login.is_some() { "me/logins" } else { "me/keys" }, &[])?,
            key,
            &record.status,
        ))
    });
    Ok(Hits { list: list.take(HITS as usize).collect(), more: None })
}

/// All tools, or else those that the gateway lists for the viewer. This asks the upstreams, so it can take seconds.
pub(super) async fn tools(ctx: &Context, query: &str) -> Result<Hits, Status> {
    if ctx.may(&pb::tools_methods::SURVEY_TOOLS) {
        let request = pb::SurveyToolsRequest {
            tenant: ctx.tenant.clone(),
            query: query.to_owned(),
            page_size: HITS,
            ..Default::default()
        };
        let found = ctx.admin.call_once(request).await?;
        let list = found.tools.iter().filter_map(|settings| {
            let tool = settings.tool.as_ref()?;
            Some(Hit::new(
                ctx.link("tools", &[("q", &tool.name)])?,
                icons::LuWrench,
                &tool.name,
                &tool.description,
            ))
        });
        return Ok(Hits { list: list.collect(), more: more(ctx, "tools", query, &found.next_page_token) });
    }
    let request = pb::ListToolsRequest {
        tenant: ctx.tenant.clone(),
        query: query.to_owned(),
        page_size: HITS,
        ..Default::default()
    };
    let found = ctx.admin.call_once(request).await?;
    let hit = |tool: &pb::ListedTool| {
        let own = ctx.link(&format!("me/tools/{}", segment(&tool.name)), &[]);
        let url = own.or_else(|| ctx.link("playground", &[("tool", &tool.name)]))?;
        Some(Hit::new(url, icons::LuWrench, &tool.name, &tool.description))
    };
    let list = found.tools.iter().filter_map(hit).collect();
    Ok(Hits { list, more: more(ctx, "me/tools", query, &found.next_page_token) })
}
