//! Lists and searches principals. Names are encrypted per person and never cached, so that erasure leaves no copy: a
//! request decrypts the records that it examines, after the filters that need no name have narrowed them down.

use std::collections::BTreeSet;
use std::ops::Bound;

use imbl::OrdMap;
use only1mcp_domain::ids::{PrincipalId, RecordId, RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Principal, PrincipalKind};
use only1mcp_domain::state::Versioned;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::definitions::to_wire;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::order_by::{OrderBy, SortValue, scan};
use crate::page::Listing;
use crate::ports::View;
use crate::search::Search;
use crate::subjects::open_principal;
use crate::wire;

type Record = Versioned<Principal>;

#[derive(Clone, Copy)]
enum PrincipalOrder {
    Name,
    Kind,
    Status,
    Created,
}

const ORDERS: [(&str, PrincipalOrder); 4] = [
    ("name", PrincipalOrder::Name),
    ("kind", PrincipalOrder::Kind),
    ("status", PrincipalOrder::Status),
    ("created", PrincipalOrder::Created),
];

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListPrincipalsRequest,
) -> Result<pb::ListPrincipalsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let search = Search::parse(&message.search)?;
    let flags = format!("{} {:?} {}", message.kind, message.enabled, message.by_name);
    let texts = [message.search.as_str(), &message.role, &message.group];
    let mut filters = vec![tenant.as_str()];
    // Nodes of 0.36 must compute the same digest.
    if texts != [""; 3] || message.kind != 0 || message.enabled.is_some() || message.by_name {
        filters.extend(texts.into_iter().chain([flags.as_str()]));
    }
    let order = OrderBy::parse(&message.order_by, &ORDERS)?;
    filters.extend(order.map(|_| message.order_by.as_str()));
    filters.extend(Some(message.group_name.as_str()).filter(|name| !name.is_empty()));
    let newest = view.state.clone();
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let state = &list.view.state;
    let mut among = selected_ids(&list.view, &tenant, &message)?;
    // The index follows the newest state. An older one would make it rebuild itself.
    let by_address = core.mail_index.find(&*core.ports.personal, &newest, &tenant, message.search.trim());
    if !by_address.is_empty() {
        let is_selected = |id: &PrincipalId| among.as_ref().is_none_or(|among| among.contains(id));
        among = Some(by_address.into_iter().filter(is_selected).collect());
    }
    let candidates = |after: Option<&str>| -> Result<_, AdminError> {
        let range = state.principals.range((wire::start::<PrincipalId>(&tenant, after)?, Bound::Unbounded));
        let records = range.take_while(|((of, _), _)| *of == tenant).map(|((_, id), record)| (id, record));
        Ok(records.filter(|(id, record)| {
            among.as_ref().is_none_or(|among| among.contains(*id))
                && has_kind_and_status(&record.value, &message)
        }))
    };
    let open = |record: &Record| open_principal(core, state, &record.value);
    let is_found = |one: &m::Principal| search.matches(&[&one.id, &one.display_name, &one.email]);

    let (rows, next_page_token, total): (Vec<&Record>, _, _) = if let Some(order) = order {
        let all: Vec<&Record> = candidates(None)?.map(|(_, record)| record).collect();
        let value = |record: &Record| match order.field {
            PrincipalOrder::Name => SortValue::Text(sort_key(open(record)).0),
            PrincipalOrder::Kind => SortValue::Number((record.value.kind == PrincipalKind::Service).into()),
            PrincipalOrder::Status => SortValue::Number((!record.value.enabled).into()),
            PrincipalOrder::Created => SortValue::Number(record.value.created_at.0),
        };
        let found = scan(all, |record| {
            (search.is_empty() || is_found(&open(record))).then(|| (Some(value(record)), record))
        })
        .await;
        list.take_ordered(&core.pins, order, found)
    } else if message.by_name && candidates(None)?.nth(limits::PAGE_LOOKED_AT_MAX).is_none() {
        let opened = candidates(None)?.map(|(_, record)| (open(record), record));
        let found = opened.filter(|(one, _)| is_found(one));
        let sorted: OrdMap<(String, String), &Record> =
            found.map(|(one, record)| (sort_key(one), record)).collect();
        // The token holds the id, because a name in it would end up in URLs and logs.
        let after = list.after.as_deref().map(|id| {
            let record = PrincipalId::new(id).ok().and_then(|id| state.principals.get(&(tenant.clone(), id)));
            record.map(|record| sort_key(open(record))).ok_or(AdminError::PageTokenInvalid)
        });
        let start = after.transpose()?.map_or(Bound::Unbounded, Bound::Excluded);
        let (rows, token) = list.take(&core.pins, &sorted, start, |_| true, |_| true, |(_, id)| id.clone());
        (rows.into_iter().copied().collect(), token, Some(sorted.len() as u64))
    } else {
        let keep = |_: &PrincipalId, record: &Record| search.is_empty() || is_found(&open(record));
        let (rows, token) =
            list.take_from(&core.pins, candidates(list.after.as_deref())?, keep, ToString::to_string);
        (rows.into_iter().map(|(_, record)| record).collect(), token, None)
    };
    let records = rows.into_iter().map(|record| to_wire(core, &list.view, record)).collect();
    Ok(pb::ListPrincipalsResponse { read: core.read_info(&list.view), records, next_page_token, total })
}

pub(super) fn sort_key(principal: m::Principal) -> (String, String) {
    let shown = [&principal.display_name, &principal.email].into_iter().find(|text| !text.is_empty());
    (only1mcp_text::sort_key(shown.unwrap_or(&principal.id)), principal.id)
}

fn has_kind_and_status(principal: &Principal, message: &pb::ListPrincipalsRequest) -> bool {
    let has_kind = match message.kind() {
        m::PrincipalKind::Unspecified => true,
        m::PrincipalKind::Person => principal.kind == PrincipalKind::Person,
        m::PrincipalKind::Service => principal.kind == PrincipalKind::Service,
    };
    has_kind && message.enabled.is_none_or(|enabled| enabled == principal.enabled)
}

/// Returns those who hold the request's role and are in its group; `None` if it names neither.
fn selected_ids(
    view: &View,
    tenant: &TenantId,
    message: &pb::ListPrincipalsRequest,
) -> Result<Option<BTreeSet<PrincipalId>>, AdminError> {
    let state = &view.state;
    let holders = wire::optional_id::<RoleId>("role", &message.role)?.map(|role| {
        let ids = state.lookup.grants_to(tenant, &role);
        let grants = ids.filter_map(|id| state.grants.get(&(tenant.clone(), id.clone())));
        let in_force = grants.filter(|grant| grant.value.is_in_force(view.now));
        in_force.map(|grant| grant.value.principal.clone()).collect::<BTreeSet<_>>()
    });
    let group = wire::optional_id::<RecordId>("group", &message.group)?;
    let members = group.map(|id| match state.group(tenant, id.as_str()) {
        Some(_) => BTreeSet::from_iter(super::groups::members(state, tenant, id.as_str())),
        None => BTreeSet::from_iter(state.lookup.members(tenant, &id)),
    });
    let by_name = Some(&message.group_name).filter(|name| !name.is_empty());
    let by_name = by_name.map(|name| super::groups::members(state, tenant, name).into_iter().collect());
    Ok([holders, members, by_name].into_iter().flatten().reduce(|one, other| &one & &other))
}
