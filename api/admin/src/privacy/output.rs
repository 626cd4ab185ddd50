//! Sends the text of an export while it is written.

use bytes::Bytes;
use only1mcp_privacy::export::ExportWriter;
use only1mcp_proto::admin as pb;

use crate::error::AdminError;
use crate::long_read::ResponseSender;

/// The most text in one message.
const PART_BYTES: usize = 256 << 10;

/// The forms that the caller asks for.
#[derive(Clone, Copy)]
pub(super) struct Forms {
    pub(super) json: bool,
    pub(super) html: bool,
}

pub(super) struct Output<'a> {
    pub(super) writer: ExportWriter,
    pub(super) forms: Forms,
    pub(super) sender: &'a ResponseSender<pb::ExportSubjectResponse>,
}

impl Output<'_> {
    /// Sends the JSON text once there is enough of it. A caller who wants only the page gets the progress.
    pub(super) async fn flush(&mut self) -> Result<(), AdminError> {
        if self.writer.json_bytes() < PART_BYTES {
            return Ok(());
        }
        let (text, records) = (self.writer.take_json(), self.writer.records());
        if !self.forms.json {
            self.sender.offer(pb::ExportSubjectResponse { records, ..Default::default() });
            return Ok(());
        }
        for json in parts(text) {
            self.sender.send(pb::ExportSubjectResponse { json, records, ..Default::default() }).await?;
        }
        Ok(())
    }

    pub(super) async fn finish(self, summary: pb::SubjectExportSummary) -> Result<(), AdminError> {
        let Self { writer, forms, sender } = self;
        let empty = pb::ExportSubjectResponse { records: writer.records(), ..Default::default() };
        let (text, document) = writer.finish(&summary.omitted);
        if forms.json {
            for json in parts(text) {
                sender.send(pb::ExportSubjectResponse { json, ..empty.clone() }).await?;
            }
        }
        if forms.html {
            let page = tokio::task::spawn_blocking(move || document.html()).await;
            let page = page.map_err(|_| AdminError::Internal { detail: "an export was not rendered" })?;
            for html in parts(page) {
                sender.send(pb::ExportSubjectResponse { html, ..empty.clone() }).await?;
            }
        }
        sender.send(pb::ExportSubjectResponse { summary: Some(summary), ..empty }).await
    }
}

fn parts(text: String) -> Vec<Bytes> {
    let all = Bytes::from(text);
    all.chunks(PART_BYTES).map(|part| all.slice_ref(part)).collect()
}
