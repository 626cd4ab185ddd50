//! The descriptors of the admin services.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use only1mcp_files::is_read_only;
use only1mcp_proto::DESCRIPTORS;
use prost_reflect::{
    DescriptorPool, FieldDescriptor, MessageDescriptor, MethodDescriptor, ServiceDescriptor,
};

const PACKAGE: &str = "only1mcp.admin.v1";

static POOL: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(DESCRIPTORS).unwrap_or_default());

pub(crate) fn services() -> impl Iterator<Item = ServiceDescriptor> {
    POOL.services().filter(|service| service.package_name() == PACKAGE)
}

pub(crate) fn message(name: &str) -> Option<MessageDescriptor> {
    POOL.get_message_by_name(&format!("{PACKAGE}.{name}"))
}

pub(crate) fn methods() -> Vec<MethodDescriptor> {
    let mut all = Vec::new();
    services().for_each(|service| all.extend(service.methods()));
    all
}

/// Returns `/package.Service/Method`.
pub(crate) fn path(method: &MethodDescriptor) -> String {
    format!("/{}/{}", method.parent_service().full_name(), method.name())
}

/// Returns `Service/Method`.
pub(crate) fn short_name(method: &MethodDescriptor) -> String {
    format!("{}/{}", method.parent_service().name(), method.name())
}

/// Returns every message that a request or a response can contain, ordered by name. Entries of maps are among them.
pub(crate) fn reachable_messages() -> Vec<MessageDescriptor> {
    reachable_from(methods().iter().flat_map(|method| [method.input(), method.output()]).collect(), |_| true)
}

/// Returns every message that a caller can set in a request.
pub(crate) fn request_messages() -> Vec<MessageDescriptor> {
    reachable_from(methods().iter().map(MethodDescriptor::input).collect(), |field| !is_read_only(field))
}

fn reachable_from(
    mut left: Vec<MessageDescriptor>,
    follows: fn(&FieldDescriptor) -> bool,
) -> Vec<MessageDescriptor> {
    let mut found = BTreeMap::new();
    while let Some(message) = left.pop() {
        if found.insert(message.full_name().to_owned(), message.clone()).is_none() {
            left.extend(
                message.fields().filter(follows).filter_map(|field| field.kind().as_message().cloned()),
            );
        }
    }
    found.into_values().collect()
}
