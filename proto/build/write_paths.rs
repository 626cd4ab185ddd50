//! Lists the RPCs that write, so that a client can tell them from reads without decoding the descriptors.

use prost_types::{DescriptorProto, FileDescriptorSet};

const WRITE_OPTIONS: &str = ".only1mcp.admin.v1.WriteOptions";

pub fn constant(set: &FileDescriptorSet) -> String {
    format!(
        "/// The HTTP path of each RPC whose request has `WriteOptions`.\n\
         pub const WRITE_PATHS: &[&str] = &{:?};\n",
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
