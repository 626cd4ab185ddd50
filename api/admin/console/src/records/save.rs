//! Makes a reviewed change.

use maud::html;
use only1mcp_client::error_code;
use only1mcp_design::{Card, Tone, callout, code_block};
use only1mcp_proto::admin as pb;
use tonic::Status;

use super::target::Target;
use crate::context::Context;
use crate::dispatch::ROOT;
use crate::free_prices;
use crate::reply::{Outcome, Reply};
use crate::text::capitalized;

/// The name that the dry run gave the record. The answer to a repeated save does not say it.
pub(super) const NAME_FIELD: &str = "_name";

/// Writes `record`, or else deletes the target.
pub(super) async fn save(target: &Target<'_>, record: Option<&pb::Record>) -> Outcome {
    let (ctx, kind) = (target.ctx, target.kind);
    // Whoever changes access expects the next call to follow it, on any node. INVARIANT: P4
    let wait = kind.info.not_replayed.is_empty();
    let request = target.request(record, Some(pb::WriteOptions { wait, ..ctx.write_options() }));
    let applied = match Box::pin(apply(ctx, request)).await {
        // A repeated form finds its tools priced, so its request differs from the first. INVARIANT: P8
        Err(status) if free_prices::is_chosen(ctx) && error_code(&status) == "COMMAND_ID_CONFLICT" => {
            let url = target.return_url().unwrap_or_else(|| target.list_url());
            return Reply::redirect(url, "This form was already saved.");
        }
        applied => applied?,
    };
    let difference = applied.differences.iter().find(|one| record.is_none() || one.position == Some(0));
    let saved = difference.and_then(|difference| difference.name.as_ref());
    let name = saved.map_or(ctx.form.raw(NAME_FIELD), |saved| saved.name.as_str());

    let record_url = match saved {
        // Exchange rates belong to `system`, wherever an operator enters them.
        Some(saved) if saved.tenant != ctx.tenant => {
            Some(format!("{ROOT}/{}/{}", saved.tenant, kind.record_path(name)))
        }
        _ if kind.name() == "upstream" => ctx.link(&crate::upstreams::path(name), &[]),
        _ => ctx.link(&kind.record_path(name), &[]),
    };
    let url =
        target.return_url().or(record_url.filter(|_| record.is_some())).unwrap_or_else(|| target.list_url());
    if let Some(secret) =
        difference.map(|difference| &difference.new_secret).filter(|secret| !secret.is_empty())
    {
        let content = html! {
            (callout(Tone::Warning, "Copy the signing secret now. It is not shown again."))
            (code_block("Signing secret", secret))
            div.actions { a.button.primary href=(url) { "Continue" } }
        };
        let page = kind.page(ctx, &format!("{} created", capitalized(&kind.noun())));
        return page.add(html! { div.narrow { (Card::new("").body(content)) } }).reply();
    }
    let verb = match (record, target.name) {
        (None, _) if kind.name() == "grant" => "revoked",
        (None, _) => "deleted",
        (Some(_), None) => "created",
        (Some(_), Some(_)) => "saved",
    };
    let is_incomplete =
        applied.result.as_ref().is_some_and(|result| result.wait() == pb::write_result::Wait::Incomplete);
    let notice = match (&applied.result, difference) {
        (None, _) => "Nothing had to be changed.".to_owned(),
        (Some(_), None) if kind.name() == "webhook" && target.name.is_none() => {
            "The webhook was already created. Its secret is shown only once; if you missed it, create the webhook again.".to_owned()
        }
        (Some(_), None) => format!("The {} was already {verb}.", kind.noun()),
        _ if is_incomplete => format!("The {} was {verb}. Not every node has confirmed it yet.", kind.noun()),
        _ => format!("The {} was {verb}.", kind.noun()),
    };
    Reply::redirect(url, notice)
}

async fn apply(ctx: &Context, mut request: pb::ApplyRequest) -> Result<pb::ApplyResponse, Status> {
    let admin = &ctx.admin;
    if free_prices::is_chosen(ctx) {
        request.if_revisions.extend(request.options.as_mut().and_then(|options| options.if_revision.take()));
        let trial = pb::ApplyRequest { dry_run: true, ..request.clone() };
        let dry_run = admin.call(trial).await?;
        free_prices::add(ctx, &dry_run, &mut request);
    }
    admin.call(request).await
}
