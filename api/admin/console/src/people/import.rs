//! Imports people, or their cost centers and teams, from a CSV file, after a preview.

use maud::{Markup, html};
use only1mcp_client::roster::Roster;
use only1mcp_design::{Card, Field, Table, format};
use only1mcp_files::{Document, SecretPlaceholder, describe, to_value};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use tonic::{Code, Status};

use crate::context::Context;
use crate::error::{ConsoleError, metadata};
use crate::page::Page;
use crate::records::warnings;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

pub(super) const PATH: &str = "people/-/import";
const PREVIEW_ROWS: usize = 200;

pub(super) fn is_allowed(ctx: &Context) -> bool {
    ctx.kinds.iter().any(|kind| kind.may_create && matches!(kind.name.as_str(), "principal" | "attribution"))
}

fn page(ctx: &Context, rejection: &Rejection, content: Markup) -> Outcome {
    Page::new("Import from a spreadsheet")
        .status(rejection.status)
        .menu("people")
        .description("An empty cell keeps the stored value, and - clears it. Nobody is deleted or invited.")
        .add(ctx.post_form(PATH, content))
        .reply()
}

fn form(ctx: &Context, rejection: &Rejection) -> Outcome {
    let choices = [
        ("people", "People, with their cost centers and teams"),
        ("attributions", "Only cost centers and teams"),
    ];
    let file = Field::input("file", "file", "CSV file").error(rejection.error("sheet")).hint(
        "With the columns email or id, and any of name, projects, enabled, cost center and team. \
         For cost centers and teams, a row can name a group, project or key instead.",
    );
    let fields = html! {
        (rejection.callout)
        (Field::select("roster", "Import", choices).value(ctx.form.get("roster")))
        div data-file-into="sheet" { (file) }
        noscript { (Field::text_area("sheet", "Without JavaScript, paste the file here", 4).code()) }
        input type="hidden" name="sheet";
        div.actions { button.button.primary { "Preview" } }
        (ctl_command(&["principal", "import", "FILE", "--tenant", &ctx.tenant]))
    };
    page(ctx, rejection, html! { div.narrow { (Card::new("").body(fields)) } })
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    form(ctx, &Rejection::default())
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let roster = if ctx.form.get("roster") == "attributions" { Roster::Attributions } else { Roster::People };
    let bytes = ctx.form.get("sheet").as_bytes();
    let document = match ctx.admin.read_roster(roster, &ctx.tenant, "This file", bytes).await {
        Err(status) if status.code() == Code::InvalidArgument => {
            return form(ctx, &Rejection::at("sheet", status.message()));
        }
        result => result?,
    };
    let request = pb::ApplyRequest {
        in_parts: true,
        dry_run: ctx.form.get("confirm").is_empty(),
        ..document.request()
    };
    let mut changed = 0;
    loop {
        let response = match ctx
            .admin
            .call(pb::ApplyRequest { options: Some(ctx.write_options()), ..request.clone() })
            .await
        {
            Ok(response) => response,
            Err(status) => return form(ctx, &rejection(&document, status)?),
        };
        changed += response.differences.len();
        if request.dry_run {
            return page(ctx, &Rejection::default(), preview(ctx, &document, &response));
        }
        if response.left == 0 {
            let url = ctx.link("people", &[]).unwrap_or_else(|| ctx.url(PATH));
            return Reply::redirect(
                url,
                format!("Imported {}.", format::quantity(changed as u64, "change", "changes")),
            );
        }
    }
}

fn line_of(document: &Document, position: usize) -> Option<usize> {
    document.records.get(position).map(|wanted| wanted.at.line)
}

fn rejection(document: &Document, status: Status) -> Result<Rejection, ConsoleError> {
    match metadata(&status, "position").parse().ok().and_then(|position| line_of(document, position)) {
        Some(line) => Ok(Rejection::at("sheet", format!("Line {line}: {}", status.message()))),
        None => Rejection::of(status, &[]),
    }
}

fn preview(ctx: &Context, document: &Document, planned: &pb::ApplyResponse) -> Markup {
    let value = |record: &Option<pb::Record>| Some(to_value(record.as_ref()?, SecretPlaceholder::Nothing)?.1);
    let mut table = Table::new("Changes").number("Line").column("Record").column("Change");
    for one in planned.differences.iter().take(PREVIEW_ROWS) {
        let name = one.name.clone().unwrap_or_default();
        let line = one.position.and_then(|position| line_of(document, position as usize));
        let fields = describe(value(&one.before).as_ref(), value(&one.after).as_ref());
        table.push([
            html! { (line.unwrap_or_default()) },
            html! { (visible(&name.name)) span.subtext { @if one.before.is_none() { "New " } (name.kind) } },
            html! { @for field in &fields { div { (visible(field)) } } },
        ]);
    }
    let changes = planned.differences.len() + planned.left as usize;
    html! {
        input type="hidden" name="roster" value=(ctx.form.get("roster"));
        input type="hidden" name="sheet" value=(ctx.form.get("sheet"));
        (warnings(&[document.remarks.as_slice(), &planned.warnings].concat()))
        p { (format::quantity(changes as u64, "record", "records")) " would change, and " (format::count(planned.unchanged)) " would not." }
        @if changes > 0 { (Card::new("").flush(table)) }
        @if changes > PREVIEW_ROWS { p.muted { "These are the first " (PREVIEW_ROWS) ". " code { "ctl" } " lists all." } }
        div.actions {
            @if changes > 0 { button.button.primary name="confirm" value="yes" { "Import" } }
            (ctx.link_button(PATH, "", "Choose another file"))
        }
    }
}
