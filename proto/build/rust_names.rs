//! Gives released messages with outdated names their current ones in Rust. Descriptors, JSON and record files keep the
//! released names.

use prost_types::{DescriptorProto, FileDescriptorSet};

const PACKAGE: &str = ".only1mcp.model.v1";
/// Each message with its name in Rust. Its case of `PlainRecord` follows.
const RENAMED: [(&str, &str); 2] = [("Catalogue", "Catalog"), ("Matter", "AlertInstance")];

pub fn rename(set: &mut FileDescriptorSet) {
    set.file.iter_mut().flat_map(|file| &mut file.message_type).for_each(rename_in);
}

fn rename_in(message: &mut DescriptorProto) {
    for (released, current) in RENAMED {
        if message.name() == released {
            message.name = Some(current.to_owned());
        }
        let (old_type, has_cases) = (format!("{PACKAGE}.{released}"), message.name() == "PlainRecord");
        for field in message.field.iter_mut().filter(|field| field.type_name() == old_type) {
            field.type_name = Some(format!("{PACKAGE}.{current}"));
            if has_cases {
                field.name = Some(current.to_owned());
            }
        }
    }
    message.nested_type.iter_mut().for_each(rename_in);
}
