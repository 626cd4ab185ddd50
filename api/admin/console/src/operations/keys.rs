//! Certificates, encryption keys and signing keys. Only ages and public keys are shown.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_client::doctor::{CERTIFICATE_DAYS_MIN, Member, Observation, milliseconds};
use only1mcp_design::{Card, Table, Tone, badge, copyable, facts, format};
use only1mcp_domain::hex;
use only1mcp_proto::admin as pb;
use tonic::Status;

use super::cluster::frame;
use super::nodes::{self, reported};
use crate::context::Context;
use crate::reply::Outcome;

const METRICS: [&str; 4] =
    ["data_keys", "data_key_age_seconds", "data_key_oldest_age_seconds", "reseal_under_way"];
const DAY_SECONDS: f64 = 86_400.0;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let signers = async {
        if !ctx.may(&pb::audit_methods::GET_SIGNERS) {
            return Ok::<_, Status>(None);
        }
        let request = pb::GetSignersRequest { consistency: ctx.admin.consistency() };
        Ok(Some(ctx.admin.call_once(request).await?))
    };
    let erasure = async {
        let request = pb::GetErasureRequest { consistency: ctx.admin.consistency() };
        ctx.admin.call_once(request).await
    };
    let (observation, signers, erasure) =
        tokio::try_join!(Box::pin(Observation::read(&ctx.admin, &METRICS)), signers, erasure)?;
    let (status, members) = (&observation.status, observation.members());
    frame(ctx, status)
        .add(certificates(ctx, &members))
        .add(encryption(ctx, &members))
        .add(html! { @if let Some(signers) = &signers { (signing(status, signers)) } })
        .add(personal(ctx, &erasure))
        .reply()
}

fn certificates(ctx: &Context, members: &[Member<'_>]) -> Card {
    let mut table = Table::new("Certificates")
        .column("Node")
        .column("Port")
        .column("Certificate expires")
        .column("CA expires");
    for member in members {
        let Ok(metrics) = &member.metrics else {
            table.push([
                nodes::link(ctx, member.status),
                badge(Tone::Neutral, "No response"),
                reported(None),
                reported(None),
            ]);
            continue;
        };
        let samples: Vec<_> = metrics.samples("certificate_left_seconds").collect();
        for port in samples.iter().map(|sample| sample.label("port")).collect::<BTreeSet<_>>() {
            let of_kind = |kind: &str| {
                let sample =
                    samples.iter().find(|one| one.label("port") == port && one.label("kind") == kind);
                sample.map_or_else(|| reported(None), |sample| expiry(ctx, sample.value))
            };
            table.push([
                nodes::link(ctx, member.status),
                html! { (port) },
                of_kind("certificate"),
                of_kind("ca"),
            ]);
        }
    }
    Card::new("Certificates")
        .note("A node reloads a certificate when its file changes. Expired peers are rejected.")
        .flush(table)
}

fn expiry(ctx: &Context, seconds_left: f64) -> Markup {
    let left_ms = milliseconds(seconds_left);
    html! {
        @if seconds_left < 0.0 {
            (badge(Tone::Danger, "Expired"))
        } @else {
            (format::date(ctx.now_ms.saturating_add(left_ms))) " "
            @let left = format!("in {}", format::duration(left_ms));
            @if seconds_left < CERTIFICATE_DAYS_MIN * DAY_SECONDS { (badge(Tone::Warning, &left)) } @else { span.muted { (left) } }
        }
    }
}

fn encryption(ctx: &Context, members: &[Member<'_>]) -> Card {
    let table = Table::new("Encryption at rest").column("Node").column("Data directory").number("Data keys");
    let mut table = table.number("Age of active key").number("Age of oldest key");
    for member in members {
        let age = |name| reported(member.value(name).map(|seconds| format::duration(milliseconds(seconds))));
        let state = match member.value("data_keys") {
            _ if member.metrics.is_err() => badge(Tone::Neutral, "No response"),
            None => badge(Tone::Warning, "Not encrypted"),
            Some(_) if member.value("reseal_under_way") > Some(0.0) => badge(Tone::Info, "Re-encrypting"),
            Some(_) => badge(Tone::Success, "Encrypted"),
        };
        table.push([
            nodes::link(ctx, member.status),
            state,
            reported(member.value("data_keys").map(|count| format!("{count:.0}"))),
            age("data_key_age_seconds"),
            age("data_key_oldest_age_seconds"),
        ]);
    }
    let note = "Each node has its own data keys, and rotates them on schedule. To rotate now, run only1mcp keys rotate on its host.";
    Card::new("Encryption at rest").note(note).flush(table)
}

fn signing(status: &pb::StatusResponse, signers: &pb::GetSignersResponse) -> Card {
    let mut table = Table::new("Audit signing keys").column("Voter").column("Public key (Ed25519)");
    for signer in &signers.signers {
        let key = html! {
            @if signer.key.is_empty() { span.muted { "Not published yet" } } @else { (copyable(&hex::encode(&signer.key))) }
        };
        table.push([html! { span.nowrap { (nodes::name(status, signer.node)) } }, key]);
    }
    Card::new("Audit signing keys")
        .note("A checkpoint of the audit trail is valid once a majority of these keys has signed it.")
        .flush(table)
}

fn personal(ctx: &Context, erasure: &pb::GetErasureResponse) -> Card {
    let card = Card::new("Personal data keys")
        .note("Each person's data has a key of its own. Erasing the person destroys it.");
    if erasure.generation == 0 {
        return card.body(html! { p.muted { "Personal data is not encrypted yet." } });
    }
    let erased = html! {
        (format::count(erasure.erased))
        @if erasure.recoverable > 0 {
            ", of whom " (format::count(erasure.recoverable)) " are final only when their key generation is destroyed"
        }
    };
    card.body(facts([
        (
            "Key generation",
            html! { (erasure.generation) ", created " (format::relative(erasure.since_ms, ctx.now_ms)) },
        ),
        ("People with a key", html! { (format::count(erasure.subjects)) }),
        ("Erased people", erased),
    ]))
}
