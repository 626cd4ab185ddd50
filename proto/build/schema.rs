//! Generates what a client needs to know about its own schema without decoding the descriptors.

use std::hash::{DefaultHasher, Hasher as _};

use prost_types::{DescriptorProto, FileDescriptorSet};

const WRITE_OPTIONS: &str = ".only1mcp.admin.v1.WriteOptions";

/// `descriptors` is the encoded form that nodes serve by reflection.
pub fn constants(set: &FileDescriptorSet, descriptors: &[u8]) -> String {
    // Builds that hash differently only cause a needless comparison of equal schemas.
    let mut hasher = DefaultHasher::new();
    hasher.write(descriptors);
    format!(
        "/// Equal in two builds only if their schemas are equal.\n\
         pub const SCHEMA_DIGEST: &str = \"{:016x}\";\n\
         /// The HTTP path of each RPC whose request has `WriteOptions`.\n\
         pub const WRITE_PATHS: &[&str] = &{:?};\n",
        hasher.finish(),
        write_paths(set),
    )
}

fn write_paths(set: &FileDescriptorSet) -> Vec<String> {
    let is_write =
        |message: &&DescriptorProto| message.field.iter().any(|field| field.type_name() == WRITE_OPTIONS);
    let (mut requests, mut paths) = (Vec::new(), Vec::new());
    for file in &set.file {
        let writes = file.message_type.iter().filter(is_write);
        requests.extend(writes.map(|message| format!(".{}.{}", file.package(), message.name())));
    }
    for file in &set.file {
        for service in &file.service {
            let writes =
                service.method.iter().filter(|rpc| requests.iter().any(|name| name == rpc.input_type()));
            paths.extend(writes.map(|rpc| format!("/{}.{}/{}", file.package(), service.name(), rpc.name())));
        }
    }
    paths
}
