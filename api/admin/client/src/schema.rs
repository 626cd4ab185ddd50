//! Finds the settings of a request that a node of another version does not know. Protobuf drops unknown fields
//! silently, so that node would report success without them.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use only1mcp_proto::DESCRIPTORS;
use prost::Message as _;
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DescriptorPool, DynamicMessage, Kind, MessageDescriptor, Value};
use tonic::Status;
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;

use crate::Api;

/// Holds the node's [`only1mcp_proto::admin::SCHEMA_DIGEST`] in every response of its admin API, from version 0.36.
pub const DIGEST_HEADER: &str = "x-schema-digest";

static OWN: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(DESCRIPTORS).unwrap_or_default());

/// The part of a node's schema that was fetched so far. Every release serves it by gRPC reflection.
#[derive(Default)]
pub struct NodeSchema(DescriptorPool);

impl NodeSchema {
    /// Returns each field and enum value that `request` sets and the node lacks, as `Message.field` or
    /// `Message.field = VALUE`. An RPC that the node lacks has none, because the node refuses it.
    ///
    /// Shape: `path` is `/package.Service/Method`, and `request` its encoded message.
    pub async fn unknown_settings(
        &mut self,
        node: Api,
        path: &str,
        request: &[u8],
    ) -> Result<BTreeSet<String>, Status> {
        let (service, method) = path.trim_start_matches('/').split_once('/').unwrap_or_default();
        if self.0.get_service_by_name(service).is_none() {
            match fetch(node, service, &self.0).await {
                Ok(files) => self.0.add_file_descriptor_protos(files).map_err(invalid)?,
                Err(status) if status.code() == tonic::Code::NotFound => {}
                Err(status) => return Err(status),
            }
        }
        let mut unknown = BTreeSet::new();
        if let Some(known) = request_type(&self.0, service, method) {
            let own = request_type(&OWN, service, method).ok_or_else(|| invalid(path))?;
            compare(&DynamicMessage::decode(own, request).map_err(invalid)?, &known, &mut unknown);
        }
        Ok(unknown)
    }
}

fn request_type(pool: &DescriptorPool, service: &str, method: &str) -> Option<MessageDescriptor> {
    Some(pool.get_service_by_name(service)?.methods().find(|rpc| rpc.name() == method)?.input())
}

/// Fetches the file of `service` and the imports that `present` lacks, with one request per level of imports.
/// Errors: `NotFound` if the node lacks the service.
async fn fetch(
    node: Api,
    service: &str,
    present: &DescriptorPool,
) -> Result<Vec<FileDescriptorProto>, Status> {
    let mut client = ServerReflectionClient::new(node);
    let mut files = Vec::new();
    let mut named: BTreeSet<String> = present.files().map(|file| file.name().to_owned()).collect();
    let ask = |wanted| ServerReflectionRequest { host: String::new(), message_request: Some(wanted) };
    let mut requests = vec![ask(MessageRequest::FileContainingSymbol(service.to_owned()))];
    while !requests.is_empty() {
        let level = futures_util::stream::iter(std::mem::take(&mut requests));
        let mut responses = Box::pin(client.server_reflection_info(level)).await?.into_inner();
        while let Some(response) = responses.message().await? {
            let Some(MessageResponse::FileDescriptorResponse(found)) = response.message_response else {
                return Err(invalid("the node sent no file"));
            };
            for encoded in found.file_descriptor_proto {
                let file = FileDescriptorProto::decode(encoded.as_slice()).map_err(invalid)?;
                let imports = file.dependency.iter().filter(|import| named.insert((*import).clone()));
                requests.extend(imports.map(|import| ask(MessageRequest::FileByFilename(import.clone()))));
                files.push(file);
            }
        }
    }
    // A response that was cut short must not read as a node without the service.
    if files.is_empty() { Err(invalid("the node sent no file")) } else { Ok(files) }
}

fn invalid(why: impl std::fmt::Display) -> Status {
    Status::internal(format!("cannot compare the request with the node's schema: {why}"))
}

/// Matches by number, as the node's decoder does, so that renamed fields and messages stay known.
fn compare(message: &DynamicMessage, known: &MessageDescriptor, unknown: &mut BTreeSet<String>) {
    for (field, value) in message.fields() {
        let name = || format!("{}.{}", field.parent_message().name(), field.name());
        let Some(counterpart) = known.get_field(field.number()) else {
            unknown.insert(name());
            continue;
        };
        let values = match value {
            Value::List(items) => items.iter().collect(),
            Value::Map(entries) => entries.values().collect(),
            single => vec![single],
        };
        let (own_type, known_type) = (value_type(field.kind()), value_type(counterpart.kind()));
        for value in values {
            match (value, &known_type) {
                (Value::Message(nested), Kind::Message(known)) => compare(nested, known, unknown),
                (Value::EnumNumber(number), Kind::Enum(known)) if known.get_value(*number).is_none() => {
                    let own = own_type.as_enum().and_then(|own| own.get_value(*number));
                    let value = own.map_or_else(|| number.to_string(), |value| value.name().to_owned());
                    unknown.insert(format!("{} = {value}", name()));
                }
                _ => {}
            }
        }
    }
}

/// Returns the type of a map's values, and any other type unchanged.
fn value_type(kind: Kind) -> Kind {
    match kind {
        Kind::Message(entry) if entry.is_map_entry() => entry.map_entry_value_field().kind(),
        other => other,
    }
}

#[cfg(test)]
mod tests;
