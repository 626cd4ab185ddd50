//! The download of a person's data, for administrators and for the person.

use axum::body::Body;
use bytes::Bytes;
use futures_util::stream;
use maud::{Markup, html};
use only1mcp_design::Field;
use only1mcp_proto::admin as pb;
use tonic::{Status, Streaming};

use crate::context::Context;
use crate::reply::{Outcome, Reply};

type Parts = Streaming<pb::ExportSubjectResponse>;

/// The choice of the form, and the button.
pub(crate) fn fields(ctx: &Context) -> Markup {
    let formats = [("html", "HTML, to read"), ("json", "JSON, to process")];
    html! {
        (Field::select("format", "Format", formats).value(ctx.form.get("format"))
            .hint("HTML shows only the latest rows of very long tables. JSON has all."))
        div.actions { button.button.primary data-download { "Download" } }
    }
}

pub(crate) fn wants_json(ctx: &Context) -> bool {
    ctx.form.get("format") == "json"
}

/// An error aborts the response before its end, so the browser reports a failed download.
pub(crate) fn download(parts: Parts, is_json: bool) -> Outcome {
    let chunks = stream::try_unfold(Some(Box::new(parts)), move |parts| next_chunk(parts, is_json));
    let (extension, content_type) =
        if is_json { ("json", "application/json") } else { ("html", "text/html; charset=utf-8") };
    let file_name = format!("personal-data.{extension}");
    Ok(Reply::Download { file_name, content_type, body: Body::from_stream(chunks) })
}

/// `parts` is `None` after the last one.
async fn next_chunk(
    parts: Option<Box<Parts>>,
    is_json: bool,
) -> Result<Option<(Bytes, Option<Box<Parts>>)>, Status> {
    let Some(mut parts) = parts else { return Ok(None) };
    let part = parts.message().await?.ok_or_else(|| Status::unavailable("the export ended early"))?;
    let rest = part.summary.is_none().then_some(parts);
    Ok(Some((if is_json { part.json } else { part.html }, rest)))
}
