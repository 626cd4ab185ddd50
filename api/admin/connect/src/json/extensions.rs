//! Where the JSON differs from ProtoJSON: amounts of money, command ids, and records in their file form.

use bytes::Bytes;
use only1mcp_files::NoSources;
use only1mcp_proto::admin as pb;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor};
use serde_json::Value;

use crate::error::RequestError;

/// The member of an `ApplyRequest` that holds records as `ctl apply` reads them.
pub(crate) const FILE_MEMBER: &str = "file";

/// Whether the field holds pico-USD in 16 bytes. In JSON it is decimal text in USD.
pub(crate) fn is_amount(field: &FieldDescriptor) -> bool {
    field.kind() == Kind::Bytes && field.name().ends_with("_pico_usd")
}

/// Returns the name of the field in responses. That of an amount names the unit that it has there.
pub(crate) fn member_name(field: &FieldDescriptor) -> String {
    match is_amount(field) {
        true => field.json_name().replace("PicoUsd", "Usd"),
        false => field.json_name().to_owned(),
    }
}

/// Finds a field by its name in lowerCamelCase or in snake_case.
pub(super) fn field_named(message: &MessageDescriptor, name: &str) -> Option<FieldDescriptor> {
    let plain = message.get_field_by_json_name(name).or_else(|| message.get_field_by_name(name));
    let is_named = |field: &FieldDescriptor| {
        name == member_name(field) || name == field.name().replace("_pico_usd", "_usd")
    };
    plain.filter(|field| !is_amount(field)).or_else(|| message.fields().filter(is_amount).find(is_named))
}

pub(crate) fn is_command_id(field: &FieldDescriptor) -> bool {
    field.full_name() == "only1mcp.admin.v1.WriteOptions.command_id"
}

/// Parses a UUID, or 32 hexadecimal digits as `ctl` and errors show them. Neither is the base64 of 16 bytes.
pub(super) fn command_id(text: &str) -> Option<Bytes> {
    let digits = text.replace('-', "");
    let is_hex = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    let id = u128::from_str_radix(&digits, 16).ok().filter(|_| is_hex)?;
    Some(Bytes::copy_from_slice(&id.to_be_bytes()))
}

pub(crate) fn accepts_file(message: &MessageDescriptor) -> bool {
    message.full_name() == "only1mcp.admin.v1.ApplyRequest"
}

/// Adds the records of a file, given as text or as an object, to an `ApplyRequest`.
pub(super) fn add_file(message: &mut DynamicMessage, file: &Value, path: &str) -> Result<(), RequestError> {
    let text = file.as_str().map_or_else(|| file.to_string(), str::to_owned);
    let document = only1mcp_files::read(FILE_MEMBER, &text, "", &NoSources).map_err(|errors| {
        // A position means something only in a text that the caller wrote.
        let describe = |error: only1mcp_files::FileError| match file.is_string() && error.at.line > 0 {
            true => format!("line {}: {}", error.at.line, error.problem),
            false if file.is_object() && error.problem.starts_with("is ") => format!(
                "a value in it {} (send `file` as the text of a YAML file to see the line)",
                error.problem
            ),
            false => error.problem,
        };
        RequestError::invalid(path, errors.into_iter().map(describe).collect::<Vec<_>>().join("; "))
    })?;
    let given: pb::ApplyRequest = message.transcode_to().map_err(|_| RequestError::Internal)?;
    if given.prune {
        document.check_for_prune().map_err(|error| RequestError::invalid(path, error.problem))?;
    }
    let mut added = document.request();
    if !given.source.is_empty() {
        added.source.clear();
    }
    // Merging appends to lists, and leaves other fields alone unless they are set.
    message.transcode_from(&added).map_err(|_| RequestError::Internal)
}
