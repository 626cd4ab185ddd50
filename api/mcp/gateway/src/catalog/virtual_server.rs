//! An item as a virtual server lists it. `Target::read` goes the other way.

use only1mcp_domain::model::VirtualServer;
use only1mcp_mcp_protocol::json::{RawObject, string};
use only1mcp_mcp_protocol::{Item, ListKind, split_name};
use serde_json::value::RawValue;

/// `listed` is the item as clients of `/mcp` see it. `None` if it is not offered, or another one has been given its name.
pub(crate) fn as_offered(
    server: &VirtualServer,
    kind: ListKind,
    item: &Item,
    listed: &RawValue,
) -> Option<Box<RawValue>> {
    let mut object = server.offers(&item.item).then(|| RawObject::of(listed))??;
    if !server.upstream.is_empty() {
        object.set("name", string(split_name(&object.text("name")?)?.1));
        object.set(kind.name_member(), string(&item.own_name));
        let own = item.own_meta.as_deref().and_then(RawObject::of).unwrap_or_default();
        for name in own.names() {
            object.set_meta(name, own.get(name)?.to_owned());
        }
    }
    for (member, changed) in [("name", &server.names), ("description", &server.descriptions)] {
        if let Some(text) = changed.get(&item.item) {
            object.set(member, string(text));
        }
    }
    (kind.name_member() != "name" || server.real_name(&object.text("name")?) == item.item)
        .then(|| object.to_raw())
}
