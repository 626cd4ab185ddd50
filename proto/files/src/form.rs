//! How the fields of a message look in a file. Times, durations and amounts are written as people write them, so their
//! names have no unit; messages that only wrap something are left out.

use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind as Type, MessageDescriptor};

/// Fields that the server sets and that files omit.
pub(crate) const STAMPS: [&str; 8] = [
    "created_at_ms",
    "created_by",
    "declared_at_ms",
    "updated_at_ms",
    "reset_at_ms",
    "next_at_ms",
    "version",
    "status",
];
/// Fields that only stored records have, such as encrypted data. Files omit them too.
pub(crate) const INTERNAL: [&str; 7] =
    ["value_digest", "personal", "key", "secrets", "issued_by", "open_invitation", "accepted_invitation"];

/// Defaults for omitted fields: the message, the field, and the value. `id` stands for the record's id.
pub(crate) const DEFAULTS: [(&str, &str, &str); 16] = [
    ("Tenant", "name", "id"),
    ("Principal", "kind", "person"),
    ("Principal", "display_name", "id"),
    ("Principal", "enabled", "true"),
    ("Role", "name", "id"),
    ("Upstream", "enabled", "true"),
    ("Note", "title", "id"),
    ("Provider", "enabled", "true"),
    ("LoginPolicy", "id", "default"),
    ("Catalogue", "id", "default"),
    ("StatementPolicy", "id", "default"),
    ("RetentionPolicy", "id", "default"),
    ("Sink", "enabled", "true"),
    ("Alert", "enabled", "true"),
    ("Schedule", "enabled", "true"),
    ("InspectionExemption", "tools", "*"),
];

/// The look of one value.
pub(crate) enum Form {
    Text,
    /// Text that `file:PATH` can stand for, and that is never shown.
    Secret,
    Bool,
    Number,
    Duration,
    Time,
    Usd,
    Choice(EnumDescriptor),
    /// `Europe/Berlin Mon-Fri 09:00-17:00`
    Window,
    /// `10/hour`
    Rate,
    Message(MessageDescriptor),
}

impl Form {
    pub(crate) fn of(field: &FieldDescriptor) -> Self {
        let name = field.name();
        match field.kind() {
            Type::Bool => Self::Bool,
            Type::Enum(values) => Self::Choice(values),
            Type::Bytes => Self::Usd,
            Type::Message(message) if message.name() == "TimeWindow" => Self::Window,
            Type::Message(message) if message.name() == "RateLimit" => Self::Rate,
            Type::Message(message) => Self::Message(message),
            Type::String if is_secret(field) => Self::Secret,
            Type::String => Self::Text,
            _ if ["_at_ms", "_from_ms", "_to_ms", "since_ms", "until_ms", "deadline_ms"]
                .iter()
                .any(|end| name.ends_with(end)) =>
            {
                Self::Time
            }
            _ if name.ends_with("_ms") || name == "for_ms_max" => Self::Duration,
            _ => Self::Number,
        }
    }
}

/// Whether `file:PATH` can stand for the field's text: secrets, and documents.
pub(crate) fn may_be_file(field: &FieldDescriptor) -> bool {
    is_secret(field)
        || matches!(field.name(), "metadata" | "openapi" | "certificate_authority" | "template")
        || field.full_name() == "only1mcp.model.v1.UpstreamTls.client_certificate"
        || field.parent_message().name() == "ClientDocumentsEntry"
}

/// Whether the field's text is a decimal number.
pub(crate) fn is_decimal(field: &FieldDescriptor) -> bool {
    matches!(
        (field.parent_message().name(), field.name()),
        ("Budget", "amount")
            | ("Alert", "increase_min")
            | ("PriceLine", "price")
            | ("ExchangeRate", "usd_per_unit")
            | ("StatementPolicy", "markup_percent")
            | (_, "factor" | "share_above")
    )
}

/// Whether the server resolves secret references in the field. An exemption stores only a digest of its value.
pub(crate) fn takes_reference(field: &FieldDescriptor) -> bool {
    is_secret(field) && field.parent_message().name() != "InspectionExemption"
}

fn is_secret(field: &FieldDescriptor) -> bool {
    let message = field.parent_message().name().to_owned();
    match field.name() {
        "value" => matches!(message.as_str(), "HeaderSecret" | "EnvironmentVariable" | "InspectionExemption"),
        "secret" | "query_secret" => matches!(message.as_str(), "Webhook" | "Sink" | "Checker"),
        "client_secret" | "bind_password" => matches!(message.as_str(), "Provider" | "UpstreamOauth"),
        "service_key" => message == "Provider",
        "client_key" => message == "UpstreamTls",
        "jwt_secret" => message == "LoginPolicy",
        "password" => message == "Sender",
        _ => false,
    }
}

/// The shape of a message.
pub(crate) enum Shape {
    /// A mapping with these fields.
    Fields,
    /// One of several fields: a mapping with one of them, or the name of one that holds nothing.
    OneOf,
    /// The value of the only field.
    Only(FieldDescriptor),
}

impl Shape {
    pub(crate) fn of(message: &MessageDescriptor) -> Self {
        let fields: Vec<FieldDescriptor> = fields(message).map(|(_, field)| field).collect();
        let chosen = |field: &FieldDescriptor| field.containing_oneof().is_some_and(|of| !of.is_synthetic());
        match fields.as_slice() {
            [only] if !chosen(only) => Self::Only(only.clone()),
            [] => Self::Fields,
            all if all.iter().all(chosen) => Self::OneOf,
            _ => Self::Fields,
        }
    }
}

/// Whether a list of such messages is written as a mapping from names to values.
pub(crate) fn is_named_value(message: &MessageDescriptor) -> bool {
    message.fields().map(|field| field.name().to_owned()).eq(["name", "value"])
}

/// The fields that files hold, by their names there.
pub(crate) fn fields(message: &MessageDescriptor) -> impl Iterator<Item = (String, FieldDescriptor)> + use<> {
    let fields: Vec<FieldDescriptor> = message.fields().collect();
    fields
        .into_iter()
        .filter(|field| !STAMPS.contains(&field.name()))
        .filter(|field| {
            !INTERNAL.contains(&field.name())
                || ["Sink", "BudgetScope"].contains(&field.parent_message().name())
        })
        .map(|field| (name_in_file(field.name()), field))
}

/// The fields that the server sets, named like those of files.
pub(crate) fn stamps(message: &MessageDescriptor) -> impl Iterator<Item = (String, FieldDescriptor)> + use<> {
    let fields: Vec<FieldDescriptor> =
        message.fields().filter(|field| STAMPS.contains(&field.name())).collect();
    fields.into_iter().map(|field| (name_in_file(field.name()), field))
}

fn name_in_file(name: &str) -> String {
    let name = if name == "for_ms_max" { "for_max" } else { name };
    let name = name.strip_suffix("_pico_usd").unwrap_or(name);
    name.strip_suffix("_ms").unwrap_or(name).to_owned()
}

/// The value of an enum by its name in files; `None` if there is no such value.
pub(crate) fn choice_number(values: &EnumDescriptor, text: &str) -> Option<i32> {
    let wanted = text.to_lowercase().replace(['-', ' '], "_");
    choices(values).find(|(name, _)| *name == wanted).map(|(_, number)| number)
}

/// The names of an enum's values in files: `TENANT_TIER_STARTER` is `starter`.
pub(crate) fn choices(values: &EnumDescriptor) -> impl Iterator<Item = (String, i32)> + use<> {
    let mut prefix = String::new();
    for c in values.name().chars() {
        if c.is_uppercase() && !prefix.is_empty() {
            prefix.push('_');
        }
        prefix.push(c.to_ascii_uppercase());
    }
    prefix.push('_');
    let all: Vec<(String, i32)> = values
        .values()
        .filter(|value| value.number() != 0)
        .map(|value| {
            let name = value.name().strip_prefix(&prefix).unwrap_or(value.name()).to_lowercase();
            (name, value.number())
        })
        .collect();
    all.into_iter()
}
