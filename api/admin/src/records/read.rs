//! Reads records of any kind.

use only1mcp_apply::{first_level_of, required_for_change};
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::ids::{ApiKeyId, SourceId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, RecordName};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_proto::admin as pb;
use prost::Message as _;

use super::access::needed_to_read;
use super::apply::{check_kind, name_message, read_name};
use super::to_wire::{RecordPresenter, Secrets};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::{Listing, page_size};
use crate::ports::View;
use crate::principals::keys::find_key;
use crate::principals::revoke::revocation;
use crate::search::Search;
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
    let mut shown = writer.show(state, &record.value);
    if let (AnyRecord::Group(group), Some(message)) =
        (&record.value, super::group_parts::message_in(&mut shown))
    {
        super::group_parts::show(state, group, message);
    }
    pb::KnownRecord {
        name: Some(name_message(name)),
        record: Some(shown),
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
    let may = |write| {
        required_for_change(&view.state, &write).is_ok_and(|needed| core.has_required(call, &view, needed))
    };
    let shown = known(core, call, &view, &view.state, &name, &record);
    let RecordName { kind, tenant, name } = name;
    Ok(pb::GetRecordResponse {
        read: core.read_info(&view),
        record: Some(shown),
        may_change: may(RecordWrite::Put { record: Box::new(record.value), if_revision: None }),
        may_delete: may(RecordWrite::Delete { kind, tenant, name, if_revision: None }),
    })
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
    let search = Search::parse(&message.search)?;
    let filters = [tenant.as_str(), &message.kind, &message.search];
    // Nodes of 0.36 must compute the same digest.
    let filters = filters.get(..if message.search.is_empty() { 2 } else { 3 }).unwrap_or_default();
    let newest = view.clone();
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, filters)?;
    let (state, after) = (&list.view.state, list.after.as_deref());
    // One more than a page can look at, which shows that there is a next page.
    let lists_all = search.is_empty() && !["price", "discount"].contains(&message.kind.as_str());
    let count = 1 + if lists_all { page_size(message.page_size)? } else { limits::PAGE_LOOKED_AT_MAX };
    // Operators see every tenant in the list of tenants.
    let records: Vec<(String, Versioned<AnyRecord>)> = if message.kind == "tenant" && tenant.is_system() {
        let rest = state.tenants.iter().filter(|(id, _)| after.is_none_or(|after| id.as_str() > after));
        let rest = rest.take(count).map(|(id, record)| {
            (id.to_string(), Versioned { revision: record.revision, value: record.value.clone().into() })
        });
        rest.collect()
    } else {
        state.records_after(&message.kind, &tenant, after, count)
    };
    let presenter = RecordPresenter { core, call, view: &newest, secrets: Secrets::Hidden };
    // The encoding holds each text of the record as the caller sees it, so a search reveals no secret.
    let matches = |name: &String, record: &Versioned<AnyRecord>| {
        let is_found = || {
            let encoded = presenter.show(state, &record.value).encode_to_vec();
            search.matches(&[name.as_str(), &String::from_utf8_lossy(&encoded)])
        };
        !crate::prices::history::is_past(state, &record.value) && (search.is_empty() || is_found())
    };
    let range = records.iter().map(|(name, record)| (name, record));
    let (rows, next_page_token) = list.take_from(&core.pins, range, matches, String::clone);
    let records =
        rows.into_iter().map(|(_, record)| known(core, call, &newest, state, &record.value.name(), record));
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
            return revocation(call, view, find_key(view, &name.tenant, &key)?, None);
        }
        // Nodes of the previous release would record the deletion of a kind that they do not know differently.
        wire::check_level(&name.kind, first_level_of(&name.kind).unwrap_or(0), view)?;
        let RecordName { kind, tenant, name } = name;
        let write = RecordWrite::Delete { kind, tenant, name, if_revision: draft.if_revision };
        core.authorize_required(call, view, required_for_change(&view.state, &write)?)?;
        let list = vec![RecordChange { write, signature: None }];
        Ok(Command::Change(Changes { source: None, take_over: false, list }))
    });
    Ok(pb::DeleteRecordResponse { result: write.await? })
}
