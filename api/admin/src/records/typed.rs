//! Adapters from the typed RPCs of a kind, such as `Prices/GetPrice`, to its records.
//!
//! A typed write proposes the kind's own command, and not `Command::Change`.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, RecordName};
use only1mcp_proto::{admin as pb, model as m};
use pb::record::Kind;

use super::defaults::{Complete, RecordContext};
use super::replacement::check_tenants;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::write::{Draft, Write};

/// The message of a record that a typed RPC replaces.
pub(crate) trait Replaceable: Clone + Send {
    fn into_kind(self) -> Kind;

    fn from_kind(kind: Kind) -> Option<Self>;
}

macro_rules! replaceable {
    ($($kind:ident($message:ty))*) => {$(
        impl Replaceable for $message {
            fn into_kind(self) -> Kind {
                Kind::$kind(self)
            }

            fn from_kind(kind: Kind) -> Option<Self> {
                if let Kind::$kind(message) = kind { Some(message) } else { None }
            }
        }
    )*};
}

replaceable! {
    Tenant(m::Tenant) Principal(m::Principal) Role(m::Role) Restriction(m::ToolRestriction) Deny(m::DenyRule)
    Upstream(m::Upstream) Budget(pb::Budget) Webhook(pb::Webhook)
}

impl Core {
    /// Gives `given` what the stored record keeps, and proposes the command that `command` builds from it.
    pub(crate) async fn replace_record<M: Replaceable>(
        &self,
        call: &AdminCall,
        message: &dyn Write,
        (name, given): (RecordName, Option<M>),
        command: impl FnOnce(&RecordContext<'_>, Option<M>, &Draft) -> Result<RecordCommand, AdminError> + Send,
    ) -> Result<Option<pb::WriteResult>, AdminError> {
        let mut record = pb::Record { kind: given.map(M::into_kind) };
        check_tenants(call, [Some(&record)].into_iter()).map_err(|(_, error)| error)?;
        let tenant = if name.kind == "tenant" { TenantId::system() } else { name.tenant.clone() };
        let (options, mut warning) = (message.options().cloned().unwrap_or_default(), None);
        let write = self.write(call, message, tenant, |draft, view| {
            let (context, mut draft) = (RecordContext { core: self, call, view }, draft.clone());
            warning = context.keep_omitted(&mut record, &name, &options.clear, &options.keep)?;
            // What was kept must not have changed meanwhile, and other commands stop an upstream at any time.
            if warning.is_some() || name.kind == "upstream" {
                draft.if_revision =
                    draft.if_revision.or(view.state.record(&name).map(|stored| stored.revision));
            }
            command(&context, record.kind.and_then(M::from_kind), &draft).map(Command::Record)
        });
        let mut result = write.await?;
        result.iter_mut().for_each(|result| result.warnings.extend(warning.take()));
        Ok(result)
    }

    /// Like [`Self::replace_record`], for a record that `parse` reads and that is then completed as in `Records/Apply`.
    pub(crate) async fn put_record<M: Replaceable, T: Complete>(
        &self,
        call: &AdminCall,
        message: &dyn Write,
        given: Option<M>,
        parse: fn(&AdminCall, Option<M>) -> Result<T, AdminError>,
        command: fn(T, Option<u64>) -> RecordCommand,
    ) -> Result<Option<pb::WriteResult>, AdminError> {
        let name = AnyRecord::name(&parse(call, given.clone())?.into());
        let write = self.replace_record(call, message, (name, given), |context, given, draft| {
            Ok(command(context.complete(parse(call, given)?)?, draft.if_revision))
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
