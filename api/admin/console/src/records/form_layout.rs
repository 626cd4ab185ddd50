//! Decides which of a record's fields the form shows first, which it folds, and which it leaves out.

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{CheckerType, Provider, Sink, SinkType};
use only1mcp_files::editor::{Control, Draft, Field, Problems};

use super::kind::RecordKind;

/// The field on which the other fields of a sink, provider or checker depend.
const TYPE_FIELD: &str = "type";

/// Returns the field whose change redraws the form.
pub(super) fn selector(kind: RecordKind) -> &'static str {
    if kind.name() == "alert" { "watch" } else { TYPE_FIELD }
}

pub(super) struct FormLayout {
    pub(super) main: Vec<&'static Field>,
    /// Each is folded by itself.
    pub(super) groups: Vec<&'static Field>,
    /// These are folded together.
    pub(super) more: Vec<&'static Field>,
}

impl FormLayout {
    pub(super) fn new(kind: RecordKind, draft: &Draft, problems: &Problems) -> Self {
        let unsupported = unsupported_fields(kind, draft.text(TYPE_FIELD));
        let wording = |field: &Field| (super::custom::of(kind.name()).wording)(draft, &field.name);
        // A field with input stays, so that changing the type loses nothing.
        let is_shown = |field: &&'static Field| {
            !(unsupported.contains(&field.name.as_str()) || wording(field).is_hidden)
                || draft.has_input(&field.name)
                || problems.contains_key(&field.name)
        };
        let is_group = |field: &&'static Field| matches!(field.control, Control::Group(_));
        let declared = |field: &&'static Field| match kind.info.main {
            "" => (!is_group(field)).then_some(0),
            main => main.split(' ').position(|name| name == field.name),
        };
        let position = |field: &&'static Field| {
            let wording = wording(field);
            declared(field)
                .or((wording.is_main || wording.is_required || field.is_required).then_some(usize::MAX))
        };
        let (mut main, rest): (Vec<_>, Vec<_>) =
            kind.spec.fields().iter().filter(is_shown).partition(|field| position(field).is_some());
        main.sort_by_key(position);
        let (groups, more) = rest.into_iter().partition(is_group);
        Self { main, groups, more }
    }
}

/// Returns the fields that a record of this type must leave empty.
fn unsupported_fields(kind: RecordKind, type_name: &str) -> Vec<&'static str> {
    let Ok(id) = RecordId::new("example") else { return Vec::new() };
    match (kind.name(), SinkType::parse(type_name)) {
        ("sink", Some(sink_type)) => Sink::new(TenantId::system(), id, sink_type).unsupported_fields(),
        ("sink", None) => {
            let all = kind.spec.fields().iter().map(|field| field.name.as_str());
            all.filter(|name| !["id", TYPE_FIELD, "enabled"].contains(name)).collect()
        }
        ("provider", _) => Provider { r#type: type_name.to_owned(), ..Provider::new(TenantId::system(), id) }
            .unsupported_fields(),
        ("checker", _) if type_name == CheckerType::Webhook.name() => {
            vec!["language", "entities", "score_percent_min"]
        }
        _ => Vec::new(),
    }
}
