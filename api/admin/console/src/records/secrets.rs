//! The secret references of a tenant's records, with their state and version.

use maud::{Markup, html};
use only1mcp_design::{Empty, Table, Tone, badge, callout, format, icons};
use only1mcp_proto::admin as pb;

use crate::context::Context;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::text::{capitalized, with_code};
use crate::widgets::{ctl_command, panel};

pub(super) async fn show(ctx: &Context) -> Outcome {
    let request = pb::GetSecretStatusRequest { tenant: ctx.tenant.clone() };
    let status = ctx.admin.call(request).await?;
    let mut table = Table::new("Secret references")
        .column("Record")
        .column("Reference")
        .column("State")
        .column("Version");
    for reference in &status.references {
        table.push(row(ctx, reference));
    }
    let empty = Empty::new(
        icons::LuKeyRound,
        "No secret references",
        "Enter ${vault:MOUNT/PATH#KEY} or ${aws:NAME} wherever a record takes a secret.",
    );
    let description = html! {
        "Secrets that node " (status.node) " reads from a secret manager. "
        @if status.prefixes.is_empty() {
            "None is configured for this tenant."
        } @else {
            "Allowed prefixes:" @for prefix in &status.prefixes { " " code { (prefix) } }
        }
    };
    let mut page = Page::new("Secret references").parent("Advanced", ctx.url("records"));
    if !status.unreadable_upstreams.is_empty() {
        let names = status.unreadable_upstreams.join(", ");
        page = page.add(callout(
            Tone::Info,
            format!("Only nodes in the tenant's region know the references of these upstreams: {names}."),
        ));
    }
    page.description(description)
        .add(panel(ctx.list(table.empty(empty)).nouns("reference", "references")))
        .add(ctl_command(&["secret", "list", "--tenant", &ctx.tenant]))
        .reply()
}

fn row(ctx: &Context, status: &pb::SecretStatus) -> [Markup; 4] {
    let tone = match status.state.as_str() {
        "current" => Tone::Success,
        "stale" | "pending" => Tone::Warning,
        _ => Tone::Danger,
    };
    let path = format!("records/{}/{}", status.kind, segment(&status.name));
    [
        html! { (ctx.anchor(&path, &status.name)) span.subtext { (status.kind.replace('_', " ")) ", " (status.field) } },
        html! { code { (status.reference) } },
        html! { (badge(tone, &capitalized(&status.state))) span.subtext { (with_code(&status.problem)) } },
        html! { (status.version) @if let Some(ms) = status.age_ms { span.subtext { "read " (format::duration(ms)) " ago" } } },
    ]
}
