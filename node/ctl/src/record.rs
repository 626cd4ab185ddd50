//! Arguments and code shared by all commands that set, get and delete named records.

use clap::Args;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::plain_record;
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

    /// Stores a record of a kind without a service of its own, and prints a sentence such as "tool label web is set".
    pub(super) async fn set_record(
        &self,
        (kind, id): (&str, &str),
        record: plain_record::Kind,
        options: Option<pb::WriteOptions>,
    ) -> anyhow::Result<()> {
        let noun = kind.replace('_', " ");
        match crate::records::put(self, record, options).await? {
            None => self.printer.done(&format!("{noun} {id} is unchanged"), &json!({kind: id})),
            result => self.report_write(&format!("{noun} {id} is set"), result, json!({kind: id})),
        }
    }

    /// Deletes a record of a kind without a service of its own.
    pub(super) async fn delete_record(&self, kind: &str, args: DeleteArgs) -> anyhow::Result<()> {
        let DeleteArgs { record: RecordArgs { id, tenant }, write } = args;
        let name = Some(pb::RecordName { kind: kind.to_owned(), tenant, name: id.clone() });
        let result = self.send(pb::DeleteRecordRequest { options: write.options(), name }).await?.result;
        self.report_write(&format!("{} {id} is deleted", kind.replace('_', " ")), result, json!({kind: id}))
    }
}
