//! Adapters from the typed RPCs of a kind, such as `Prices/GetPrice`, to its records.
//!
//! A typed write proposes the kind's own command and not `Command::Change`, because it must also work at feature levels
//! that predate that command.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_proto::admin as pb;

use super::defaults::{Complete, RecordContext};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::write::Write;

impl Core {
    /// Completes `record` as `Records/Apply` does, and proposes the command that `command` builds from it and from the
    /// request's `if_revision`.
    pub(crate) async fn put_record<T: Complete + Send>(
        &self,
        call: &AdminCall,
        message: &dyn Write,
        record: T,
        command: fn(T, Option<u64>) -> RecordCommand,
    ) -> Result<Option<pb::WriteResult>, AdminError> {
        let write = self.write(call, message, record.tenant().clone(), move |draft, view| {
            let record = RecordContext { core: self, call, view }.complete(record)?;
            Ok(Command::Record(command(record, draft.if_revision)))
        });
        write.await
    }
}

/// Defines the handler that returns one record of `$table`. The request's field `$kind` holds its id.
macro_rules! get_handler {
    (
        $name:ident($request:ident) -> $response:ident, $kind:ident in $table:ident,
        |$context:pat_param, $record:ident| $show:expr
    ) => {
        pub(crate) async fn $name(
            core: &Core,
            call: &AdminCall,
            message: pb::$request,
        ) -> Result<pb::$response, AdminError> {
            let kind = stringify!($kind);
            let key = (call.tenant(&message.tenant)?, $crate::wire::id(kind, &message.$kind)?);
            let view = core.read(call, message.consistency, &key.0).await?;
            let $record = view.state.$table.get(&key);
            let $record = $record.ok_or_else(|| AdminError::not_found_in(kind, (&key.0, &key.1)))?;
            let $context = &$crate::records::RecordContext { core, call, view: &view };
            Ok(pb::$response { read: core.read_info(&view), record: Some($show) })
        }
    };
}

/// Defines the handler that returns one page of a tenant's records in `$table`.
macro_rules! list_handler {
    ($name:ident($request:ident) -> $response:ident, $table:ident, |$context:pat_param, $record:ident| $show:expr) => {
        pub(crate) async fn $name(
            core: &Core,
            call: &AdminCall,
            message: pb::$request,
        ) -> Result<pb::$response, AdminError> {
            let tenant = call.tenant(&message.tenant)?;
            let view = core.read(call, message.consistency, &tenant).await?;
            let (size, token) = (message.page_size, &message.page_token);
            let list = $crate::page::Listing::start(&core.pins, call, view, size, token, &[tenant.as_str()])?;
            let start = $crate::wire::start(&tenant, list.after.as_deref())?;
            let table = &list.view.state.$table;
            let (rows, next_page_token) = list.take(
                &core.pins,
                table,
                start,
                |(t, _)| *t == tenant,
                |_| true,
                |(_, id)| id.to_string(),
            );
            let $context = &$crate::records::RecordContext { core, call, view: &list.view };
            let records = rows.into_iter().map(|$record| $show).collect();
            Ok(pb::$response { read: core.read_info(&list.view), records, next_page_token })
        }
    };
}

/// Defines the handler that proposes `RecordCommand::$command`. Request and command both name the id `$id`.
macro_rules! delete_handler {
    ($name:ident($request:ident) -> $response:ident, $command:ident { $id:ident $(, $if_revision:ident)? }) => {
        pub(crate) async fn $name(core: &Core, call: &AdminCall, message: pb::$request) -> Result<pb::$response, AdminError> {
            use only1mcp_domain::command::{Command, RecordCommand};
            let tenant = call.tenant(&message.tenant)?;
            let $id = $crate::wire::id(stringify!($id), &message.$id)?;
            let write = core.write(call, &message, tenant.clone(), |_draft, _| {
                Ok(Command::Record(RecordCommand::$command { tenant, $id, $($if_revision: _draft.if_revision)? }))
            });
            Ok(pb::$response { result: write.await? })
        }
    };
}

pub(crate) use {delete_handler, get_handler, list_handler};
