//! Budget webhooks. Their creator may lack access to the audit trail, and a tenant can have a hundred of them.

mod message;
mod request_slots;
mod tenant_events;

pub(crate) use message::{probe, request, wants};
pub(crate) use request_slots::RequestSlots;
pub(crate) use tenant_events::TenantEvents;
