//! The report of a scope that the user enters, and the form that opens an incident for it.

use maud::{Markup, html};
use only1mcp_client::incident::{with_scope, write_request};
use only1mcp_design::{Card, Empty, Field, icons};
use only1mcp_domain::secret::without_secret;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Incident;

use super::list::path_of;
use super::{LIST, report};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::Params;
use crate::reply::{Outcome, Reply};
use crate::security::period::{moment, time_field};
use crate::widgets::{deferred, panel};

fn scope_in(ctx: &Context, params: &Params) -> Result<pb::IncidentScope, ConsoleError> {
    Ok(pb::IncidentScope {
        tenant: ctx.tenant.clone(),
        api_key: without_secret(params.get("key")).to_owned(),
        principal: params.get("principal").to_owned(),
        upstream: params.get("upstream").to_owned(),
        since_ms: moment(params.get("from"), ctx.now_ms)?,
        until_ms: moment(params.get("to"), ctx.now_ms)?,
    })
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let scope = scope_in(ctx, &ctx.query)?;
    if ctx.is_fragment() {
        let result = Box::pin(result(ctx, scope)).await;
        return Ok(Reply::Fragment(result.unwrap_or_else(|error| error.callout())));
    }
    let filters = ctx.filters(html! {
        (Field::text("key", "Key ID").value(&scope.api_key).code())
        (Field::text("principal", "Person or service account").value(&scope.principal).placeholder("ID or email address"))
        (Field::text("upstream", "Upstream").value(&scope.upstream))
        (time_field(&ctx.query, "from", "From", ctx.now_ms))
        (time_field(&ctx.query, "to", "To", ctx.now_ms))
    });
    let page = Page::new("Investigate")
        .parent("Incidents", ctx.url(LIST))
        .menu(LIST)
        .description("What a key, a person or an upstream did, and whose data it reached. Events must match every field.")
        .add(filters);
    if ["key", "principal", "upstream", "from"].iter().all(|name| ctx.query.get(name).is_empty()) {
        let advice = "Enter a key, a person, an upstream or the start of a period.";
        return page.add(panel(Empty::new(icons::LuSearch, "Choose what to investigate", advice))).reply();
    }
    let url = ctx.here_with(&[("key", scope.api_key.as_str()), (FRAGMENT_PARAM, "report")]);
    page.add(deferred("the report", &url)).reply()
}

async fn result(ctx: &Context, scope: pb::IncidentScope) -> Result<Markup, ConsoleError> {
    let found = Box::pin(report::load(ctx, scope)).await?;
    let form = open_form(ctx, &found).await;
    Ok(Box::pin(report::render(ctx, &found, form)).await)
}

/// Returns the IDs of the tenant's sinks that can be notified; none if the caller cannot list them.
async fn sink_ids(ctx: &Context) -> Vec<String> {
    let request = pb::ListRecordsRequest {
        consistency: ctx.admin.consistency(),
        kind: "sink".to_owned(),
        tenant: ctx.tenant.clone(),
        page_size: only1mcp_client::PAGE_SIZE,
        ..Default::default()
    };
    let Ok(listed) = ctx.admin.call_once(request).await else { return Vec::new() };
    listed.records.into_iter().filter_map(|known| Some(known.name?.name)).collect()
}

async fn open_form(ctx: &Context, found: &pb::IncidentReport) -> Markup {
    if !ctx.may_request(&http::Method::POST, LIST) {
        return Markup::default();
    }
    let scope = found.scope.clone().unwrap_or_default();
    let sinks = sink_ids(ctx).await.into_iter().map(|id| (id.clone(), id));
    let sinks = std::iter::once((String::new(), "None".to_owned())).chain(sinks);
    let fields = html! {
        @for (name, value) in [("key", &scope.api_key), ("principal", &scope.principal), ("upstream", &scope.upstream)] {
            input type="hidden" name=(name) value=(value);
        }
        @for (name, at_ms) in [("from", scope.since_ms), ("to", scope.until_ms)] {
            @if at_ms > 0 { input type="hidden" name=(name) value=(at_ms); }
        }
        div.fields {
            (Field::text("id", "ID").placeholder("leaked-key").required().code())
            (Field::text("title", "Title").hint("It stays in the audit trail, so name no data subjects."))
            (crate::zone::time_input("aware_at", "Aware since", None).hint("Empty: now."))
            (Field::select("ticket", "Ticket", sinks).hint("A sink, such as Jira or ServiceNow."))
        }
        (Field::text_area("holds", "Legal hold", 2)
            .value(&found.principals_to_hold.join(" "))
            .code()
            .hint("These people cannot be erased, and their events are kept, until the incident is closed."))
        div.actions { button.button.primary { "Open incident" } }
    };
    let card =
        Card::new("Open an incident").note("The 72-hour deadline runs from the time you became aware.");
    html! { (card.body(ctx.post_form(LIST, fields))) }
}

pub(super) async fn open(ctx: &Context) -> Outcome {
    let form = &ctx.form;
    let (id, title) = (form.get("id"), form.get("title"));
    let aware_at_ms = match moment(form.get("aware_at"), ctx.now_ms)? {
        0 => ctx.now_ms,
        at_ms => at_ms,
    };
    let words = |name: &str| form.get(name).split_whitespace().map(str::to_owned).collect::<Vec<String>>();
    let incident = Incident {
        title: if title.is_empty() { id.to_owned() } else { title.to_owned() },
        legal_holds: words("holds"),
        sinks: words("ticket"),
        ..with_scope(id, scope_in(ctx, form)?, aware_at_ms)
    };
    let request = write_request(incident, ctx.write_options());
    if ctx.admin.call(request).await?.result.is_none() {
        return Err(ConsoleError::Invalid(format!(
            "The incident {id} exists already. Go back and choose another ID."
        )));
    }
    Reply::redirect(ctx.url(&path_of(id)), format!("Incident {id} is open."))
}
