use prost_reflect::Kind as Type;

use super::*;
use crate::blanks::has_open_default;
use crate::kind::kinds;

/// Parts of a name that suggest a stop, condition or limit.
const WORDS: &str = "abled status limit _max max_ quota expire starts_at until timeout allow deny refuse require block \
                     only condition constraint scope filter when mfa";
/// Fields with such a name whose omission lifts nothing.
const NO_GUARDS: [(&str, &str); 4] = [
    (
        "allows more if it is set",
        "allowed_roles allow_placeholders waive_mfa own_keys_max mfa_methods mfa_contexts scopes scope unauthenticated_only group_search_filter",
    ),
    ("has its own rule for being kept", "call_timeout_ms"),
    (
        "limits nobody's access",
        "tools_max bytes_max files_max notices_max timeout_ms output_tokens_max sessions_only",
    ),
    ("describes a version of a price, or an incident", "valid_until_ms until_ms"),
];

/// Returns the fields of a message that a write can mention one by one, other than guards.
fn unguarded(message: &MessageDescriptor) -> Vec<FieldDescriptor> {
    let is_covered = |field: &FieldDescriptor| {
        omitted(field) != Omitted::Reset
            || has_open_default(field)
            || Markers::of(field.full_name()).is_required
    };
    let inside = |(_, field): (String, FieldDescriptor)| match field.kind() {
        _ if is_covered(&field) => Vec::new(),
        Type::Message(inner) if has_separate_fields(&field) => [unguarded(&inner), vec![field]].concat(),
        _ => vec![field],
    };
    fields(message).flat_map(inside).collect()
}

#[test]
fn every_field_that_sounds_like_a_stop_or_limit_is_a_guard() {
    let is_exempt = |name: &str| NO_GUARDS.iter().any(|(_, names)| names.split(' ').any(|one| one == name));
    let is_suspect = |field: &FieldDescriptor| {
        let sounds = WORDS.split(' ').any(|word| field.name().contains(word));
        let holds_conditions = field
            .kind()
            .as_message()
            .is_some_and(|inner| ["Constraints", "CallConditions"].contains(&inner.name()));
        (sounds || holds_conditions) && !is_exempt(field.name())
    };
    let missing = kinds().flat_map(|kind| unguarded(&kind.message)).filter(is_suspect);
    let missing: Vec<String> = missing.map(|field| field.full_name().to_owned()).collect();
    assert!(missing.is_empty(), "add `// +guard`, or say in NO_GUARDS why not: {missing:#?}");
}

#[test]
fn conditions_of_guards_name_an_earlier_field() {
    for field in POOL.all_messages().flat_map(|message| message.fields().collect::<Vec<_>>()) {
        let condition = Markers::of(field.full_name()).kept_while;
        let Some(name) = condition.split(':').next().filter(|name| !name.is_empty()) else { continue };
        let other = field.parent_message().get_field_by_name(name);
        assert!(other.is_some_and(|other| other.number() < field.number()), "{}", field.full_name());
    }
}

#[test]
fn paths_have_the_names_of_files_or_of_the_api() {
    let clear = |path: &str| Mentions::new("grant", &[path.to_owned()], &[]);
    for path in ["expires_at", "expires_at_ms", "expiresAtMs", "*"] {
        assert!(clear(path).unwrap().clears("expires_at"), "{path}");
    }
    assert!(clear("conditions").unwrap().clears("conditions.calls.agents"));
    assert!(!clear("conditions.calls").unwrap().clears("conditions.ip_allowlist"));
    assert!(clear("expire_at").unwrap_err().contains("did you mean \"expires_at\""));
    assert!(clear("conditions.time_window.zone").unwrap_err().contains("as a whole"));
}
