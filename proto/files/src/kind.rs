//! The kinds of records, as the API's messages list them. In files the records of a kind stand in a group, named by its
//! plural.

use std::sync::{LazyLock, OnceLock};

use only1mcp_domain::model::KindInfo;
use only1mcp_proto::DESCRIPTORS;
use only1mcp_proto::admin as pb;
use only1mcp_proto::markers::Markers;
use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, Kind as Type, MessageDescriptor, Value,
};

use crate::editor::Field;

const RECORD: &str = "only1mcp.admin.v1.Record";
/// The field of `Record` that holds the kinds of `PlainRecord`.
const PLAIN: &str = "plain";

pub(crate) static POOL: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(DESCRIPTORS).unwrap_or_default());

/// A kind of record.
#[derive(Clone, Debug)]
pub struct Kind {
    /// As `exchange_rate`.
    pub name: String,
    /// As `exchange_rates`.
    pub group: String,
    pub info: &'static KindInfo,
    pub(crate) message: MessageDescriptor,
    /// The fields that lead from `Record` to the kind's message.
    pub(crate) path: Vec<FieldDescriptor>,
    pub(crate) fields: OnceLock<Vec<Field>>,
    pub(crate) references: OnceLock<Vec<(FieldDescriptor, Markers)>>,
}

impl Kind {
    /// Whether administrators write such records. The others cannot be applied.
    pub fn is_in_files(&self) -> bool {
        self.info.read_only.is_empty()
    }

    /// Whether these are the messages of the kind.
    pub fn has_message(&self, message: &MessageDescriptor) -> bool {
        self.message.full_name() == message.full_name()
    }

    /// Wraps a message of the kind in a record.
    pub(crate) fn record(&self, mut message: DynamicMessage) -> Option<pb::Record> {
        for field in self.path.iter().rev() {
            let mut parent = DynamicMessage::new(field.parent_message().clone());
            parent.try_set_field(field, Value::Message(message)).ok()?;
            message = parent;
        }
        message.transcode_to().ok()
    }
}

static KINDS: LazyLock<Vec<Kind>> = LazyLock::new(|| {
    let Some(record) = record_message() else { return Vec::new() };
    let plain = record.get_field_by_name(PLAIN).and_then(|field| Some((message_of(&field)?, field)));
    let own = record.fields().filter(|field| field.name() != PLAIN).map(|field| vec![field]);
    let further = plain.into_iter().flat_map(|(message, plain)| {
        let fields: Vec<FieldDescriptor> = message.fields().collect();
        fields.into_iter().map(move |field| vec![plain.clone(), field])
    });
    own.chain(further).filter_map(kind).collect()
});

fn kind(path: Vec<FieldDescriptor>) -> Option<Kind> {
    let last = path.last()?;
    let name = last.name().to_owned();
    let group = match name.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o', 'u'])) {
        Some(stem) => format!("{stem}ies"),
        None if name.ends_with('s') => format!("{name}es"),
        None => format!("{name}s"),
    };
    Some(Kind {
        message: message_of(last)?,
        info: KindInfo::named(&name)?,
        name,
        group,
        path,
        fields: OnceLock::new(),
        references: OnceLock::new(),
    })
}

fn message_of(field: &FieldDescriptor) -> Option<MessageDescriptor> {
    match field.kind() {
        Type::Message(message) => Some(message),
        _ => None,
    }
}

pub(crate) fn record_message() -> Option<MessageDescriptor> {
    POOL.get_message_by_name(RECORD)
}

/// All kinds, keys included.
pub fn all_kinds() -> impl Iterator<Item = &'static Kind> {
    KINDS.iter()
}

/// The kinds that files can hold.
pub(crate) fn kinds() -> impl Iterator<Item = &'static Kind> {
    KINDS.iter().filter(|kind| kind.is_in_files())
}

/// The names of the groups that files can hold.
pub fn groups() -> Vec<&'static str> {
    kinds().map(|kind| kind.group.as_str()).collect()
}

/// Finds a kind by its name or that of its group, keys included.
/// Errors: the known kinds.
pub fn kind_named(name: &str) -> Result<&'static Kind, String> {
    let wanted = name.to_lowercase().replace('-', "_");
    let wanted = match wanted.as_str() {
        "key" | "keys" => "api_key".to_owned(),
        "alert_instance" | "alert_instances" => "matter".to_owned(),
        _ => wanted,
    };
    KINDS.iter().find(|kind| kind.name == wanted || kind.group == wanted).ok_or_else(|| {
        let names = KINDS.iter().map(|kind| kind.name.as_str());
        let known: Vec<&str> =
            names.map(|name| if name == "matter" { "alert_instance" } else { name }).collect();
        let near = crate::nearest::did_you_mean(&wanted, known.iter().copied());
        format!("{name:?} is not a kind of record{near}; expected one of {}", known.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declared_kinds_and_messages_match() {
        let record = record_message().unwrap();
        let plain = message_of(&record.get_field_by_name(PLAIN).unwrap()).unwrap();
        let fields = record.fields().chain(plain.fields()).filter(|field| field.name() != PLAIN);
        let mut in_api: Vec<String> = fields.map(|field| field.name().to_owned()).collect();
        let mut declared: Vec<&str> = KindInfo::all().iter().map(|info| info.name).collect();
        in_api.sort_unstable();
        declared.sort_unstable();
        assert_eq!(in_api, declared);
    }

    #[test]
    fn every_kind_has_a_group() {
        // Later kinds follow these.
        assert!(groups().join(" ").starts_with(
            "tenants principals roles grants restrictions denies upstreams budgets prices meterings discounts \
             exchange_rates webhooks notes providers links login_policies senders virtual_servers catalogues sinks alerts \
             projects masks access_offers attributions statement_policies schedules dashboards inspection_rules \
             inspection_exemptions checkers network_rules tool_labels decoys recording_rules frameworks retention_policies incidents \
             data_declarations agreements evidence_documents access_reviews processing_activities model_aliases"
        ));
        assert_eq!(kind_named("Denies").unwrap().name, "deny");
        assert_eq!(kind_named("exchange-rate").unwrap().group, "exchange_rates");
        assert_eq!(kind_named("key").unwrap().name, "api_key");
        assert!(kind_named("budgt").unwrap_err().contains("did you mean \"budget\"?"));
    }
}
