//! The state of the audit chain, and the files that `only1mcp audit verify` checks without a server.

use std::time::Duration;

use axum::body::Body;
use maud::{Markup, html};
use only1mcp_client::audit::{Event, bundle, pinned};
use only1mcp_design::{
    Card, Stat, Table, Tone, badge, callout, code_block, copyable, facts, format, icon, icons, stats,
};
use only1mcp_domain::hex;
use only1mcp_proofs::{Pinned, ProofError, Signed, check_signers};
use only1mcp_proto::admin as pb;

use super::{event, filter};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::reply::{Outcome, Reply};
use crate::widgets::{ctl_command, deferred};

/// A checkpoint is signed every ten seconds, and a proof waits for the one that covers its event.
const PROOF_TIMEOUT: Duration = Duration::from_secs(30);
/// A new cluster has no checkpoint yet, and a page does not wait for the first.
const CHECKPOINT_TIMEOUT: Duration = Duration::from_secs(1);
/// The newest events that the page can have checked again.
const VERIFIED_EVENTS: u64 = 50_000;
const KEYS_FILE: &str = "audit-keys.json";

fn with_timeout<T>(message: T, timeout: Duration) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(timeout);
    request
}

async fn signers(ctx: &Context) -> Result<Pinned, ConsoleError> {
    let request = pb::GetSignersRequest { consistency: ctx.admin.consistency() };
    Ok(pinned(&ctx.admin.call_once(request).await?)?)
}

async fn newest_checkpoint(ctx: &Context, timeout: Duration) -> Result<String, ConsoleError> {
    let request = with_timeout(pb::GetCheckpointRequest::default(), timeout);
    Ok(ctx.admin.call_once(request).await?.checkpoint)
}

/// Returns the signers, and the newest checkpoint as checked against them, as far as there are any.
async fn signed(ctx: &Context) -> (Option<Pinned>, Option<Result<Signed, ProofError>>) {
    let (signers, note) =
        tokio::join!(Box::pin(signers(ctx)), Box::pin(newest_checkpoint(ctx, CHECKPOINT_TIMEOUT)));
    let signers = signers.ok();
    let signed =
        signers.as_ref().zip(note.ok()).map(|(keys, note)| check_signers(&note, keys.origin, &keys.signers));
    (signers, signed)
}

fn download_button(url: &str, class: &str, text: &str) -> Markup {
    html! { a class={ "button " (class) } href=(url) download { (icon(icons::LuDownload)) (text) } }
}

fn file(file_name: &str, content_type: &'static str, content: String) -> Outcome {
    Ok(Reply::Download { file_name: file_name.to_owned(), content_type, body: Body::from(content) })
}

fn proof_file(index: u64) -> String {
    format!("proof-{index}.json")
}

pub(super) async fn proof(ctx: &Context) -> Outcome {
    let index = event::load(ctx).await?.index;
    let request = with_timeout(pb::ProveAuditRequest { index }, PROOF_TIMEOUT);
    let bundle = bundle(index, ctx.admin.call_once(request).await?)?;
    let json =
        serde_json::to_string_pretty(&bundle).map_err(|error| tonic::Status::internal(error.to_string()))?;
    file(&proof_file(index), "application/json", json + "\n")
}

pub(super) async fn keys(ctx: &Context) -> Outcome {
    file(KEYS_FILE, "application/json", signers(ctx).await?.text())
}

pub(super) async fn checkpoint(ctx: &Context) -> Outcome {
    file("checkpoint.txt", "text/plain; charset=utf-8", newest_checkpoint(ctx, PROOF_TIMEOUT).await?)
}

/// An event's place in the chain, and how to prove it to somebody else.
pub(super) async fn place_card(ctx: &Context, event: &Event) -> Card {
    let (_, signed) = signed(ctx).await;
    let covered = match signed {
        Some(Ok(signed)) if signed.checkpoint.tree.size >= event.index => html! {
            (badge(Tone::Success, "Signed")) " by " (signed.by.len()) " of " (format::quantity(signed.of as u64, "node", "nodes"))
            ", in the checkpoint of " (format::count(signed.checkpoint.tree.size)) " events"
        },
        Some(Err(error)) => html! { (badge(Tone::Danger, "Not verified")) " " (error.to_string()) },
        _ => {
            html! { (badge(Tone::Neutral, "Pending")) " The download waits for the next checkpoint, about ten seconds." }
        }
    };
    let sealed = event.record.sealed.clone().unwrap_or_default();
    let command = format!("only1mcp audit verify --proof {} --keys {KEYS_FILE}", proof_file(event.index));
    Card::new("Proof").note("Anyone can check that this event is in the chain, without access to the cluster.").body(html! {
        (facts([
            ("Position", html! { "Event " (format::count(event.index)) " of the cluster’s chain" }),
            ("Checkpoint", covered),
            ("Content digest", copyable(&hex::encode(&sealed.digest))),
            ("Chain hash", copyable(&hex::encode(&sealed.hash))),
        ]))
        div.actions {
            (download_button(&ctx.url(&format!("audit/events/{}/proof", event.index)), "primary", "Download proof"))
            (download_button(&ctx.url("audit/chain/keys"), "", "Download signing keys"))
        }
        (code_block("Command that verifies the proof", &command))
        p.subtext { "The check is strongest with signing keys that you saved earlier, outside the cluster." }
    })
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let request = pb::GetAuditHeadRequest { consistency: ctx.admin.consistency() };
    let head = ctx.admin.call_once(request).await?;
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(verify(ctx, head.index).await?));
    }
    let (signers, signed) = signed(ctx).await;
    let problem = signed.clone().and_then(Result::err).map(|error| {
        callout(
            Tone::Danger,
            format!("The newest checkpoint does not verify against the current signers: {error}"),
        )
    });
    let signed = signed.and_then(Result::ok);
    let size = signed.as_ref().map_or(0, |signed| signed.checkpoint.tree.size);
    let pending = match head.index.saturating_sub(size) {
        0 => "Covers every event".to_owned(),
        count => format!("{} for the next one", format::quantity(count, "event waits", "events wait")),
    };
    let signatures = match &signed {
        Some(signed) => Stat::new("Signatures", format!("{} of {}", signed.by.len(), signed.of))
            .note(Tone::Success, "Verified, a majority of the voters"),
        None => Stat::new("Signatures", "–").note(Tone::Warning, "No valid checkpoint yet"),
    };
    let figures = stats([
        Stat::new("Events in the chain", format::count(head.index)).note(Tone::Neutral, "Of all tenants"),
        Stat::new("Newest checkpoint", format::count(size)).note(Tone::Neutral, pending),
        signatures,
    ]);
    let checkpoint = signed.as_ref().map(|signed| signed.checkpoint);
    let state = Card::new("Chain")
        .note("Each hash covers all events before it. Save a checkpoint to detect a later rewrite.")
        .action(download_button(&ctx.url("audit/chain/checkpoint"), "small", "Download checkpoint"))
        .body(facts([
            ("Head", copyable(&format!("{}:{}", head.index, hex::encode(&head.hash)))),
            (
                "Checkpoint root",
                checkpoint.map(|one| copyable(&one.tree.root.to_string())).unwrap_or_default(),
            ),
            ("Origin", checkpoint.map(|one| copyable(&one.origin.to_string())).unwrap_or_default()),
        ]));
    let check = Card::new("Check this node’s copy").body(html! {
        @if ctx.query.get("verify").is_empty() {
            div.actions {
                a.button href=(ctx.here_with(&[("verify", "true")])) { (icon(icons::LuShieldCheck)) "Verify now" }
                span.muted { "Recomputes the hashes of the newest " (format::count(VERIFIED_EVENTS)) " events. Use ctl for the whole chain." }
            }
        } @else { (deferred("the result", &ctx.here_with(&[(FRAGMENT_PARAM, "verify")]))) }
        (ctl_command(&["audit", "verify"]))
    });
    let page = filter::page(ctx).add(problem.unwrap_or_default()).add(figures).add(state);
    page.add(signers_card(ctx, signers.as_ref(), signed.as_ref())).add(check).reply()
}

fn signers_card(ctx: &Context, signers: Option<&Pinned>, signed: Option<&Signed>) -> Card {
    let none =
        html! { div.card-body { p.muted { "No node signs yet. A new cluster needs a few seconds." } } };
    let mut table = Table::new("Signers")
        .column("Node")
        .column("Public key (Ed25519)")
        .column("Newest checkpoint")
        .empty(none);
    for (node, key) in signers.iter().flat_map(|pinned| &pinned.signers.0) {
        let has_signed = signed.is_some_and(|signed| signed.by.contains(node));
        table.push([
            html! { "Node " (node.0) },
            html! { @if let Some(key) = key { span.nowrap { (copyable(&key.to_string())) } } @else { span.muted { "No key yet" } } },
            if has_signed { badge(Tone::Success, "Signed") } else { badge(Tone::Neutral, "Not signed") },
        ]);
    }
    Card::new("Signers")
        .note("Offline checks trust only these keys. Keep a copy where no administrator of the cluster can change it.")
        .action(download_button(&ctx.url("audit/chain/keys"), "small", "Download signing keys"))
        .flush(table)
}

async fn verify(ctx: &Context, head: u64) -> Result<Markup, ConsoleError> {
    let request =
        pb::VerifyAuditRequest { from_index: head.saturating_sub(VERIFIED_EVENTS) + 1, to_index: head };
    let report = ctx.admin.call_once(with_timeout(request, PROOF_TIMEOUT)).await?;
    let node = report.read.map_or(0, |read| read.node);
    let (from, to) = (format::count(report.from_index), format::count(report.to_index));
    Ok(match report.valid {
        true => callout(Tone::Success, format!("Events {from} to {to} are intact on node {node}.")),
        false => callout(
            Tone::Danger,
            format!("Event {} is damaged on node {node}: {}", report.fault_index, report.fault),
        ),
    })
}
