//! Who accessed the data of one patient or customer. The id is posted, so that it stays out of URLs and logs.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_client::PAGE_SIZE;
use only1mcp_design::{Card, Empty, Field, Table, Tone, callout, format, icons};
use only1mcp_domain::model::DataClass;
use only1mcp_files::values::time_ms;
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::data_access_reports_methods::LIST_DATA_ACCESS;
use only1mcp_text::visible;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::names::{Names, foreign_actor};
use crate::page::Page;
use crate::reply::Outcome;
use crate::route::Route;
use crate::security::period;
use crate::widgets::{ctl_command, panel};
use crate::zone::date_input;

const PATH: &str = "compliance/data-access";
/// The fields of the search, which the form for its next page repeats.
const FIELDS: [&str; 5] = ["class", "subject", "from", "to", "unknown"];
/// The kinds of records that the report depends on, and their labels.
const UNATTRIBUTED: &str = "The answers of the following calls yielded no subject, or only some. Whether they returned \
    this person's data is unknown. Check the pointers in their tools' declarations.";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(PATH, |ctx| Box::pin(show(ctx))).needs(&LIST_DATA_ACCESS),
        Route::post(PATH, |ctx| Box::pin(show(ctx))).shows_progress(true).needs(&LIST_DATA_ACCESS),
    ]
}

async fn show(ctx: &Context) -> Outcome {
    let is_posted = ctx.form.iter().next().is_some();
    let given = if is_posted { &ctx.form } else { &ctx.query };
    let class = DataClass::parse(given.get("class")).unwrap_or(DataClass::Health);
    let mut page = Page::new("Data access")
        .description(
            "Lists the calls that named a patient or customer in the data that is declared for their tools.",
        )
        .add(form(ctx, class));
    for kind in ["data_declaration", "agreement"] {
        page = page.action(ctx.advanced(kind, ""));
    }
    if !is_posted {
        return page.reply();
    }
    match Box::pin(results(ctx, class)).await {
        Ok(results) => page.add(results).reply(),
        Err(error) => page.status(error.status()).add(error.callout()).reply(),
    }
}

fn form(ctx: &Context, class: DataClass) -> Card {
    let classes = [(DataClass::Health.name(), "Patient"), (DataClass::Personal.name(), "Customer")];
    let fields = html! {
        (Field::select("class", "Data subject", classes).value(class.name()))
        (Field::text("subject", "Id").required().value(ctx.form.get("subject"))
            .hint("As it appears in calls. The audit trail records this search with a hash of the id."))
        (date_input("from", "From", time_ms(ctx.form.get("from")).ok()))
        (date_input("to", "Before", time_ms(ctx.form.get("to")).ok()))
        (Field::select("unknown", "Calls with unknown subjects", [("show", "Show"), ("hide", "Hide")])
            .value(ctx.form.get("unknown")))
        div.actions { button.button.primary { "Search" } }
    };
    let option = if class == DataClass::Health { "--patient" } else { "--customer" };
    let command = ["compliance", "data-access", "--tenant", ctx.tenant.as_str(), option, "-"];
    Card::new("").body(html! { (ctx.post_form(PATH, fields)) (ctl_command(&command)) })
}

async fn results(ctx: &Context, class: DataClass) -> Result<Markup, ConsoleError> {
    let (from_ms, to_ms) = period::parse(&ctx.calendar, &ctx.form, period::ALL, ctx.now_ms)?;
    let named_only = ctx.form.get("unknown") == "hide";
    let request = pb::ListDataAccessRequest {
        consistency: ctx.admin.consistency(),
        tenant: ctx.tenant.clone(),
        data_class: class.name().to_owned(),
        subject_id: ctx.form.get("subject").to_owned(),
        from_ms,
        to_ms,
        page_size: PAGE_SIZE,
        page_token: ctx.form.get("page").to_owned(),
        named_only,
    };
    let found = ctx.admin.call_once(request).await?;
    let own =
        found.accesses.iter().chain(&found.unattributed).filter(|entry| entry.principal_tenant == ctx.tenant);
    let callers: BTreeSet<String> = own.map(|entry| entry.principal.clone()).collect();
    let names = Names::load(ctx, callers).await;
    let is_whole = found.next_page_token.is_empty() && ctx.form.get("page").is_empty();
    let (title, text) = if is_whole && (named_only || !found.unattributed.is_empty()) {
        ("No call named this id", "Calls with unknown subjects may still have returned this person's data.")
    } else if is_whole {
        (
            "No access",
            "No call in this period named this id. Calls from before a tool was declared are not known.",
        )
    } else {
        ("No call in this part named this id", "Other parts of the audit trail may have some.")
    };
    let named =
        table("Accesses", ctx, &names, &found.accesses).empty(Empty::new(icons::LuUserSearch, title, text));
    let next = html! {
        @for name in FIELDS { input type="hidden" name=(name) value=(ctx.form.get(name)); }
        input type="hidden" name="page" value=(found.next_page_token);
        div.actions { button.button { "Continue" } }
    };
    Ok(html! {
        div.stack {
            (panel(named))
            @if !found.unattributed.is_empty() {
                (callout(Tone::Warning, UNATTRIBUTED))
                (panel(table("Calls with unknown subjects", ctx, &names, &found.unattributed)))
            }
            @if !found.next_page_token.is_empty() {
                (callout(Tone::Info, "The list is not complete: later calls have not been searched yet."))
                (ctx.post_form(PATH, next))
            }
        }
    })
}

fn table(label: &str, ctx: &Context, names: &Names, entries: &[pb::DataAccessEntry]) -> Table {
    let mut table = Table::new(label)
        .column("Time")
        .column("Caller")
        .column("Tool")
        .column("Purpose")
        .column("Found in")
        .column("Outcome");
    for entry in entries {
        table.push(cells(ctx, names, entry));
    }
    table
}

fn cells(ctx: &Context, names: &Names, entry: &pb::DataAccessEntry) -> [Markup; 6] {
    let caller = html! {
        @if entry.principal.is_empty() {
            span.muted { "Expired" }
        } @else if entry.principal_tenant == ctx.tenant {
            (names.link(ctx, &entry.principal))
        } @else {
            (foreign_actor(&format!("{}/{}", entry.principal_tenant, entry.principal)))
        }
        @if !entry.impersonator.is_empty() { span.subtext { "Impersonated by " (entry.impersonator) } }
    };
    let or_muted =
        |text: &str, absent: &str| html! { @if text.is_empty() { span.muted { (absent) } } @else { (text) } };
    [
        ctx.anchor(&format!("audit/events/{}", entry.audit_index), format::time(entry.at_ms)),
        caller,
        html! { code { (visible(&entry.item)) } },
        or_muted(&entry.purpose, "None stated"),
        html! { (entry.found_in) },
        or_muted(&entry.outcome.replace('_', " "), "Not recorded"),
    ]
}
