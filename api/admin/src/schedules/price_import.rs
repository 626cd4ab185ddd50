//! Imports a price map for a schedule, and reports the prices that changed.

use only1mcp_client::price_map::{change_cells, counts_text};
use only1mcp_cluster::{FileReceiver, ReportFailure, ReportFile};
use only1mcp_proto::admin as pb;
use only1mcp_text::csv_field;

use super::authority::call_of;
use super::reports::{Run, failed};
use crate::prices::import::import;

impl Run<'_> {
    pub(super) async fn price_import(&self, files: &mut dyn FileReceiver) -> Result<String, ReportFailure> {
        let call = call_of(self.schedule, pb::prices_methods::IMPORT_PRICES.name).map_err(failed)?;
        let request = pb::ImportPricesRequest {
            tenant: self.schedule.tenant.to_string(),
            source: self.schedule.params.get("url").cloned().map(pb::import_prices_request::Source::Url),
            only: self.schedule.params.get("only").cloned().unwrap_or_default(),
            refresh: crate::prices::refresh::NEVER.to_owned(),
            ..Default::default()
        };
        let mut stream = import(self.core.clone(), call, request).await.map_err(failed)?;
        let result = loop {
            let message =
                stream.recv().await.ok_or_else(|| ReportFailure::retryable("the import ended early"))?;
            let message = message.map_err(|status| ReportFailure::retryable(status.message()))?;
            if message.done {
                break message;
            }
        };
        if let Some(pb::RefusedPrice { price, code, message }) = result.refused.first() {
            let count = result.refused.len();
            return Err(ReportFailure::retryable(format!(
                "{count} refused, first {price} ({code}): {message}"
            )));
        }
        let rows = result
            .changes
            .iter()
            .map(|change| change_cells(change).map(|cell| csv_field(&cell)).join(",") + "\n");
        let content =
            rows.fold("model,from,effect,before,imported\n".to_owned(), |text, row| text + &row).into_bytes();
        files
            .receive(ReportFile { name: format!("{}.csv", self.name), media_type: "text/csv", content })
            .await?;
        Ok(counts_text(&result, false) + ".")
    }
}
