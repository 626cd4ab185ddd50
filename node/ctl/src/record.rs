//! Arguments and code shared by all commands that set, get and delete named records.

use clap::Args;
use only1mcp_proto::admin as pb;
use serde_json::json;

use crate::client::session::Session;
use crate::client::write::WriteArgs;

/// The tenant whose records are listed.
#[derive(Args, Debug)]
pub(super) struct TenantArgs {
    #[arg(long, default_value = "")]
    pub(super) tenant: String,
}

#[derive(Args, Debug)]
pub(super) struct RecordArgs {
    /// The id of the record.
    pub(super) id: String,
    #[arg(long, default_value = "")]
    pub(super) tenant: String,
}

#[derive(Args, Debug)]
pub(super) struct DeleteArgs {
    #[command(flatten)]
    pub(super) record: RecordArgs,
    #[command(flatten)]
    pub(super) write: WriteArgs,
}

/// The response to a write of one record.
pub(super) trait WriteResponse {
    fn result(self) -> Option<pb::WriteResult>;
}

macro_rules! responses {
    ($($write:ident)*) => {
        $(impl WriteResponse for pb::$write {
            fn result(self) -> Option<pb::WriteResult> {
                self.result
            }
        })*
    };
}

responses! {
    PutBudgetResponse DeleteBudgetResponse PutPriceResponse DeletePriceResponse PutMeteringResponse
    DeleteMeteringResponse PutDiscountResponse DeleteDiscountResponse
    DeleteWebhookResponse EraseSubjectResponse HoldSubjectResponse
}

impl Session {
    /// Sends the write of one record, and prints a sentence such as "budget monthly is deleted", of `kind`, `id` and
    /// `done`.
    pub(super) async fn write_record(
        &self,
        (kind, id): (&str, &str),
        done: &str,
        request: impl pb::Rpc<Response: WriteResponse>,
    ) -> anyhow::Result<()> {
        let result = self.send(request).await?.result();
        self.report_write(&format!("{kind} {id} is {done}"), result, json!({kind: id}))
    }
}
