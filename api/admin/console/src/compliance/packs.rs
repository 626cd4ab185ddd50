//! Evidence packs: a form, and the pack as a ZIP archive that is written while it arrives.

use std::io;

use axum::body::Body;
use futures_util::stream;
use maud::html;
use only1mcp_design::{Card, Field, icon, icons};
use only1mcp_packs::{STANDARDS, ZipWriter};
use only1mcp_proto::admin as pb;
use pb::evidence_packs_methods::EXPORT_EVIDENCE_PACK;
use pb::export_evidence_pack_response::Part;
use tokio::task::spawn_blocking;
use tonic::{Status, Streaming};

use crate::context::Context;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::route::Route;
use crate::widgets::ctl_command;

const DOWNLOAD: &str = "compliance/packs/download";
const RECENT_PERIODS: [&str; 8] = [
    "last-quarter",
    "this-quarter",
    "last-year",
    "this-year",
    "last-month",
    "this-month",
    "last-fiscal-quarter",
    "last-fiscal-year",
];

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get("compliance/packs", |ctx| Box::pin(async move { show(ctx) })).needs(&EXPORT_EVIDENCE_PACK),
        Route::post(DOWNLOAD, |ctx| Box::pin(download(ctx))).needs(&EXPORT_EVIDENCE_PACK),
    ]
}

fn show(ctx: &Context) -> Outcome {
    let calendar = &ctx.calendar;
    let mut periods: Vec<String> = Vec::new();
    for name in
        RECENT_PERIODS.iter().filter_map(|text| Some(calendar.name(calendar.named(text, ctx.now_ms)?)))
    {
        if !periods.contains(&name) {
            periods.push(name);
        }
    }
    let period = Field::text("period", "Period")
        .value(periods.first().map_or("", String::as_str))
        .hint(&format!(
            "Such as 2026, 2026-Q4, FY2027, 2026-04..2027-03 or 2026-04-15..=2026-10-14 ({}).",
            calendar.zone_name()
        ))
        .required();
    let fields = html! {
        div.stack {
            (Field::select("framework", "Framework", STANDARDS.iter().map(|standard| (standard.id, standard.name))))
            (period.suggestions(periods))
            (Field::checkbox("without_calls", "Leave out the table of all calls", false).hint("It has one row for each call."))
            p.muted { "The pack names people, and its export is recorded in the audit trail. A long period can take several minutes." }
            div.actions { button.button.primary data-download { (icon(icons::LuDownload)) "Download pack" } }
        }
    };
    let verify = html! {
        div.stack {
            p { "Give the auditor the cluster's public keys, separately from the pack:" }
            (ctl_command(&["audit", "keys", "--file", "keys.json"]))
            p { "With them, " code { "only1mcp audit verify --pack DIRECTORY --keys keys.json" } " finds any change to the unpacked files." }
            p { "With an export of the trail as " code { "--file" } ", it also finds any event that a table leaves out:" }
            (ctl_command(&["audit", "export", "--tenant", &ctx.tenant, "--file", "audit.jsonl"]))
        }
    };
    Page::new("Evidence packs")
        .description("A report, tables and a signed manifest for one framework and period. An auditor can verify them offline.")
        .add(Card::new("Export").body(ctx.post_form(DOWNLOAD, fields)))
        .add(Card::new("Verify").body(verify))
        .reply()
}

struct Download {
    parts: Streaming<pb::ExportEvidencePackResponse>,
    directory: String,
    archive: ZipWriter,
}

async fn download(ctx: &Context) -> Outcome {
    let request = pb::ExportEvidencePackRequest {
        tenant: ctx.tenant.clone(),
        framework: ctx.form.get("framework").to_owned(),
        period: ctx.form.get("period").to_owned(),
        without_calls: ctx.form.get("without_calls") == "true",
    };
    let mut parts = ctx.admin.call(request).await?;
    let Some(Part::Name(directory)) = parts.message().await?.and_then(|message| message.part) else {
        return Err(Status::internal("the pack begins without its name").into());
    };
    let file_name = format!("{directory}.zip");
    let download = Box::new(Download { parts, directory, archive: ZipWriter::new(ctx.now_ms) });
    // An error aborts the response, so that an incomplete archive never looks complete.
    let chunks = stream::try_unfold(Some(download), |rest: Option<Box<Download>>| async move {
        match rest {
            Some(download) => Box::pin(next_bytes(download)).await.map(Some),
            None => Ok(None),
        }
    });
    Ok(Reply::Download { file_name, content_type: "application/zip", body: Body::from_stream(chunks) })
}

/// Returns the next bytes of the archive, and the download if more follow.
async fn next_bytes(mut download: Box<Download>) -> io::Result<(Vec<u8>, Option<Box<Download>>)> {
    while let Some(message) = download.parts.message().await.map_err(io::Error::other)? {
        if let Some(Part::Chunk(chunk)) = message.part {
            let compress = move || {
                let bytes =
                    download.archive.write(&format!("{}/{}", download.directory, chunk.file), &chunk.content);
                bytes.map(|bytes| (bytes, Some(download)))
            };
            return spawn_blocking(compress).await.map_err(io::Error::other)?;
        }
    }
    Ok((download.archive.finish()?, None))
}
