//! Reads records of any kind.

use std::ops::Bound;

use imbl::OrdMap;
use only1mcp_domain::apply::required_for_change;
use only1mcp_domain::command::{Changes, RecordChange};
use only1mcp_domain::command::{Command, RecordWrite};
use only1mcp_domain::ids::{ApiKeyId, SourceId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, RecordName};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_proto::admin as pb;

use super::access::needed_to_read;
use super::apply::{check_kind, name_message, read_name};
use super::to_wire::{RecordPresenter, Secrets};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::ports::View;
use crate::wire;

/// Shows a stored record to a caller who may read it.
pub(super) fn known(
    core: &Core,
    call: &AdminCall,
    view: &View,
    state: &State,
    name: &RecordName,
    record: &Versioned<AnyRecord>,
) -> pb::KnownRecord {
    let writer = RecordPresenter { core, call, view, secrets: Secrets::Hidden };
    pb::KnownRecord {
        name: Some(name_message(name)),
        record: Some(writer.show(state, &record.value)),
        revision: record.revision,
        source: state.sources.get(name).map(|source| shown_source(call, source)).unwrap_or_default(),
    }
}

/// Returns the source as the caller would name it: those of its own tenant without the tenant.
fn shown_source(call: &AdminCall, source: &SourceId) -> String {
    let own = source.as_str().strip_prefix(call.identity.tenant.as_str());
    own.and_then(|own| own.strip_prefix('/')).unwrap_or(source.as_str()).to_owned()
}

pub(crate) async fn get(
    core: &Core,
    call: &AdminCall,
    message: pb::GetRecordRequest,
) -> Result<pb::GetRecordResponse, AdminError> {
    let name = read_name(call, message.name)?;
    let view = core.view(call, message.consistency).await?;
    core.authorize_need(call, &view, &name.tenant, &needed_to_read(&name.kind))?;
    let record = view.state.record(&name);
    let record = record.ok_or_else(|| AdminError::not_found_in(&name.kind, (&name.tenant, &name.name)))?;
    let record = known(core, call, &view, &view.state, &name, &record);
    Ok(pb::GetRecordResponse { read: core.read_info(&view), record: Some(record) })
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListRecordsRequest,
) -> Result<pb::ListRecordsResponse, AdminError> {
    check_kind(&message.kind)?;
    let tenant = call.tenant(&message.tenant)?;
    let view = core.view(call, message.consistency).await?;
    core.authorize_need(call, &view, &tenant, &needed_to_read(&message.kind))?;
    let filters = [tenant.as_str(), &message.kind];
    let newest = view.clone();
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let state = &list.view.state;
    // Operators see every tenant in the list of tenants.
    let records: OrdMap<String, Versioned<AnyRecord>> = if message.kind == "tenant" && tenant.is_system() {
        let all = state.tenants.iter().map(|(id, record)| {
            let value = record.value.clone().into();
            (id.to_string(), Versioned { revision: record.revision, value })
        });
        all.collect()
    } else {
        state.records_of_kind(&message.kind, &tenant).unwrap_or_default().into_iter().collect()
    };
    let start = list.after.clone().map_or(Bound::Unbounded, Bound::Excluded);
    let (rows, next_page_token) =
        list.take(&core.pins, &records, start, |_| true, |_| true, ToString::to_string);
    let records =
        rows.into_iter().map(|record| known(core, call, &newest, state, &record.value.name(), record));
    Ok(pb::ListRecordsResponse {
        read: core.read_info(&list.view),
        records: records.collect(),
        next_page_token,
    })
}

pub(crate) async fn delete(
    core: &Core,
    call: &AdminCall,
    message: pb::DeleteRecordRequest,
) -> Result<pb::DeleteRecordResponse, AdminError> {
    let name = read_name(call, message.name.clone())?;
    let write = core.write(call, &message, name.tenant.clone(), |draft, view| {
        if name.kind == "api_key" {
            let key: ApiKeyId = wire::id("name", &name.name)?;
            return Ok(Command::RevokeApiKey { tenant: name.tenant, key });
        }
        // Older nodes would record the deletion of a kind that they do not know differently.
        let level =
            AnyRecord::first_level_of(&name.kind).filter(|level| *level >= limits::FEATURE_LEVEL_ANALYTICS);
        wire::check_level(&name.kind, level.unwrap_or(0), view)?;
        let RecordName { kind, tenant, name } = name;
        let write = RecordWrite::Delete { kind, tenant, name, if_revision: draft.if_revision };
        core.authorize_required(call, view, required_for_change(&view.state, &write)?)?;
        if view.state.feature_level() < limits::FEATURE_LEVEL_RECORDS {
            return Err(AdminError::TooOld);
        }
        let list = vec![RecordChange { write, signature: None }];
        Ok(Command::Change(Changes { source: None, take_over: false, list }))
    });
    Ok(pb::DeleteRecordResponse { result: write.await? })
}
