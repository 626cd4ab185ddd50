//! Replaces the token of an upstream, or the API key of a model provider.

use maud::{Markup, html};
use only1mcp_proto::{admin as pb, model as m};

use super::{actions, detail};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::reply::Outcome;
use crate::task::{self, Step, Task};

fn field(header: &m::HeaderSecret) -> String {
    format!("secret.{}", header.name)
}

/// Empty for an upstream without headers.
pub(crate) fn button(ctx: &Context, upstream: &m::Upstream) -> Markup {
    let noun = if upstream.models.is_some() { "API key" } else { "token" };
    let fields = html! {
        @for header in &upstream.headers {
            @let label = if upstream.headers.len() == 1 { format!("New {noun}") } else { header.name.clone() };
            (ctx.secret_field(&field(header), &label).hint("If you leave it empty, it stays as it is."))
        }
    };
    let (path, label) = (format!("{}/token", detail::path(&upstream.id)), format!("Replace {noun}"));
    html! { @if !fields.0.is_empty() { (ctx.confirm(&path, "", &label, &format!("{label} of {}", upstream.id), fields)) } }
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let id = ctx.params.get("id");
    let known = task::get(ctx, "upstream", id).await?.unwrap_or_default();
    let Some(pb::record::Kind::Upstream(mut upstream)) = known.record.and_then(|record| record.kind) else {
        return Err(ConsoleError::NotFound);
    };
    for header in &mut upstream.headers {
        let entered = ctx.form.secret(&field(header)).trim();
        let lacks_scheme = header.name.eq_ignore_ascii_case("authorization") && !entered.contains(' ');
        let scheme = if lacks_scheme { "Bearer " } else { "" };
        header.value = (!entered.is_empty()).then(|| format!("{scheme}{entered}"));
    }
    let mut task = Task::new(ctx, "Replace it?");
    task.put(pb::record::Kind::Upstream(upstream), known.revision);
    match task.save(&[]).await? {
        Step::Saved(_) => actions::test(ctx).await,
        step => step.or_page(ctx, &detail::path(id), ""),
    }
}
