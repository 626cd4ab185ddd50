//! Opens the sealed personal data of a record, for a caller who was authorized to read the record.

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::erasable::{self, Erasable, tenant_of_alert_texts};
use only1mcp_domain::free_text::is_free_item;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{
    AlertInstance, ApiKey, Approval, ExposingCall, Incident, Permission, Principal, SlotPart,
};
use only1mcp_domain::state::State;
use only1mcp_proto::model as m;

use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::View;
use only1mcp_cluster::Opened;

/// Whether a reader gets the addresses and user agents in events.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Context {
    Shown,
    Withheld,
}

impl Context {
    /// What reading or searching them needs, on every path. The SQL table declares it.
    pub(crate) const PERMISSION: Permission = only1mcp_tables::CONTEXT_PERMISSION;

    pub(crate) fn of(core: &Core, call: &AdminCall, view: &View, tenant: &TenantId) -> Self {
        if core.may(call, view, tenant, &RequiredAuthority::InTenant(Self::PERMISSION)) {
            Self::Shown
        } else {
            Self::Withheld
        }
    }
}

/// Returns a key with its label and the reason of its impersonation decrypted, and a run with its descendants' usage.
pub(crate) fn open_key(core: &Core, state: &State, stored: &ApiKey) -> ApiKey {
    let mut key = stored.clone();
    key.run_mut().into_iter().for_each(|run| run.usage = state.run_usage(stored));
    if key.login.is_none() {
        key.label = core.ports.personal.reveal(state, &key.tenant, &key.label);
    }
    if let Some(by) = &mut key.run_as {
        by.reason = core.ports.personal.reveal(state, &key.tenant, &by.reason);
    }
    let tenant = key.tenant.clone();
    key.with_revealed_client(|client| core.ports.personal.reveal(state, &tenant, client))
}

/// Returns an approval with its item, its reason and its answer decrypted.
pub(crate) fn open_approval(core: &Core, state: &State, approval: &Approval) -> Approval {
    let reveal = |text: &str| core.ports.personal.reveal(state, &approval.tenant, text);
    Approval {
        reason: reveal(&approval.reason),
        answer: reveal(&approval.answer),
        exposed_by: open_calls(core, state, &approval.tenant, &approval.exposed_by),
        ..approval.with_revealed_item(reveal)
    }
}

/// Returns the calls that exposed a key. Their URIs are shown only in the tenant's region.
pub(crate) fn open_calls(
    core: &Core,
    state: &State,
    tenant: &TenantId,
    calls: &[ExposingCall],
) -> Vec<ExposingCall> {
    let mut calls = calls.to_vec();
    if core.ports.personal.serves(state, tenant).is_err() {
        calls
            .iter_mut()
            .filter(|call| is_free_item(&call.item))
            .for_each(|call| "[sealed]".clone_into(&mut call.item));
    }
    calls
}

/// Returns an incident with its texts decrypted.
pub(crate) fn open_incident(core: &Core, state: &State, incident: &Incident) -> Incident {
    let texts = [&incident.title, &incident.description, &incident.resolution];
    let [title, description, resolution] =
        texts.map(|text| core.ports.personal.reveal(state, &incident.tenant, text));
    Incident { title, description, resolution, ..incident.clone() }
}

/// Returns an alert instance with the erasable parts of its title and text decrypted.
pub(crate) fn open_instance(core: &Core, state: &State, instance: &AlertInstance) -> AlertInstance {
    let tenant = tenant_of_alert_texts(&instance.tenant, &instance.subject);
    let show = |text: Erasable<'_>| {
        core.ports.personal.open_erasable(state, &tenant, text).replace(char::is_control, " ")
    };
    let [title, text] = [&instance.title, &instance.text].map(|text| erasable::replace(text, show));
    AlertInstance { title, text, ..instance.clone() }
}

/// Converts an event to its API message, with its sealed parts opened as far as this node can.
pub(crate) fn open_event(core: &Core, state: &State, event: &AuditEvent, context: Context) -> m::AuditEvent {
    let mut message = m::AuditEvent::from(&*core.ports.personal.reveal_event(state, event));
    for ((part, slot), personal) in event.personal.iter().zip(&mut message.personal) {
        let opened = core.ports.personal.open(state, *part, slot);
        personal.status = opened.status().into_owned();
        if let Opened::Open { fields, attributes } = opened {
            if *part == SlotPart::Context && context == Context::Withheld {
                "withheld".clone_into(&mut personal.status);
                continue;
            }
            let detail = |(name, value)| m::EventDetail { name, value };
            let attributes = attributes.into_iter().map(|(name, value)| (format!("attribute {name}"), value));
            personal.inside = fields.into_iter().chain(attributes).map(detail).collect();
        }
    }
    message
}

/// Converts a principal to its API message, with its personal data opened. Data that does not open is left out.
pub(crate) fn open_principal(core: &Core, state: &State, record: &Principal) -> m::Principal {
    let mut message = m::Principal::from(record);
    message.personal = None;
    let Some(personal) = &record.personal else { return message };
    match core.ports.personal.open(state, SlotPart::After, &personal.slot) {
        Opened::Open { fields, attributes } => {
            message.attributes.extend(attributes);
            for (name, value) in fields {
                match name.as_str() {
                    "display_name" => message.display_name = value,
                    "email" => message.email = value,
                    _ => {}
                }
            }
        }
        // An existing principal's data is erased only in a cluster that was restored without its key table.
        closed @ (Opened::Erased | Opened::Elsewhere(_) | Opened::Sealed) => {
            message.display_name = closed.status().into_owned();
        }
    }
    message
}
