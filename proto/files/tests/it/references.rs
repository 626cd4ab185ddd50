//! Compares the references that keep `apply` from reusing an id with those that the `.proto` files declare.

use only1mcp_domain::model::AnyRecord;
use only1mcp_domain::records::{Record as _, Reference};
use only1mcp_files::{SecretPlaceholder, all_kinds, to_value};
use only1mcp_proto::admin as pb;
use only1mcp_proto::markers::{Markers, Target};
use pb::record::Kind;
use prost_reflect::{DescriptorPool, DynamicMessage, FieldDescriptor, MapKey, ReflectMessage as _, Value};

use crate::world::records;

const NAME: &str = "successor";

/// The fields that name a principal or a role, and need not keep its id from being reused.
const NOT_BLOCKING: [&str; 2] = [
    // These end with the principal that they name, or prevent the deletion of the role.
    "api_key.principal approval.principal approval.subject budget_override.subject credential.id exposure.principal \
     grant.principal grant.role group.members group.role group.roles \
     lease.principal link.principal role.inherits_from scim_user.id upstream_login.principal",
    // These only limit or observe whoever has the id.
    "access_review.roles api_key.roles budget.principal deny.role incident.principal incident.legal_holds inspection_rule.roles \
     login_policy.mfa_roles mask.roles review_campaign.roles stop.principal stop.role",
];

macro_rules! references {
    (
        tables { $($variant:ident($_type:ty) in $_map:ident = $_table:ident;)* }
        plain { $($(#[$_doc:meta])* $plain:ident($_plain_type:ty) in $_plain_map:ident;)* }
    ) => {
        fn references(record: &AnyRecord) -> Vec<Reference> {
            match record {
                $(AnyRecord::$variant(record) => record.references(),)*
                $(AnyRecord::$plain(record) => record.references(),)*
            }
        }
    };
}

only1mcp_domain::for_all_kinds!(references);

fn leads_to(outer: &FieldDescriptor, field: &FieldDescriptor) -> bool {
    let has_it = |inner: FieldDescriptor| inner.full_name() == field.full_name() || leads_to(&inner, field);
    outer.kind().as_message().is_some_and(|message| message.fields().any(has_it))
}

/// Sets `field` to [`NAME`], wherever it is below `message`.
fn set(message: &mut DynamicMessage, field: &FieldDescriptor) {
    let descriptor = message.descriptor();
    if descriptor.full_name() != field.parent_message().full_name() {
        let mut candidates: Vec<_> = descriptor.fields().filter(|outer| leads_to(outer, field)).collect();
        candidates.sort_by_key(|outer| !message.has_field(outer));
        return set(message.get_field_mut(&candidates[0]).as_message_mut().unwrap(), field);
    }
    let name = Value::String(NAME.to_owned());
    let value = match field {
        _ if field.is_map() => Value::Map([(MapKey::String("actor".to_owned()), name)].into()),
        _ if field.is_list() => Value::List(vec![name]),
        _ => name,
    };
    message.set_field_by_name(field.name(), value);
}

#[test]
fn declared_principals_and_roles_block_the_reuse_of_their_ids() {
    let pool = DescriptorPool::decode(only1mcp_proto::DESCRIPTORS).unwrap();
    let examples = records(include_str!("files/every-kind.yaml"));
    let mut exempt: Vec<&str> = NOT_BLOCKING.iter().flat_map(|group| group.split(' ')).collect();
    let is_relevant = |(_, markers): &&(_, Markers)| {
        matches!(
            markers.target,
            Some(Target::Record("principal" | "role") | Target::Actor | Target::EventFilter)
        )
    };
    let mut declared = Vec::new();
    for kind in all_kinds() {
        for (field, _) in kind.references().iter().filter(is_relevant) {
            // A rule has `roles` of its own, and those of its approvers.
            let within = if field.parent_message().name() == "Approvers" { "approvers." } else { "" };
            let path = format!("{}.{within}{}", kind.name, field.name());
            declared.push(path.clone());
            if exempt.contains(&path.as_str()) {
                continue;
            }
            let advice = format!("return {path} from `Record::references`, or list it in NOT_BLOCKING");
            let is_of_kind = |record: &&pb::Record| {
                to_value(record, SecretPlaceholder::Nothing).is_some_and(|(group, _)| group == kind.group)
            };
            let mut message =
                DynamicMessage::new(pool.get_message_by_name("only1mcp.admin.v1.Record").unwrap());
            message.transcode_from(examples.iter().find(is_of_kind).expect(&advice)).unwrap();
            set(&mut message, field);
            let record = match message.transcode_to::<pb::Record>().unwrap().kind.unwrap() {
                Kind::Plain(record) => record.try_into(),
                Kind::Restriction(rule) => rule.try_into().map(AnyRecord::Restriction),
                Kind::Deny(rule) => rule.try_into().map(AnyRecord::Deny),
                _ => panic!("{advice}"),
            };
            assert!(references(&record.unwrap()).iter().any(|(_, name)| name.ends_with(NAME)), "{advice}");
        }
    }
    exempt.retain(|path| !declared.iter().any(|known| known == path));
    assert!(exempt.is_empty(), "not declared: {exempt:?}");
}
