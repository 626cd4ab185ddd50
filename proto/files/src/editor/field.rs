//! The fields of a kind as a tree of controls, derived from its message.

use prost_reflect::{FieldDescriptor, MessageDescriptor};

use crate::behavior::is_required;
use crate::form::{DEFAULTS, Form, Shape, choices, fields, is_decimal, is_named_value, may_be_file, stamps};
use crate::kind::Kind;
use crate::schema::{comment, field_comment};

/// A field, by its name in files.
#[derive(Clone, Debug)]
pub struct Field {
    pub name: String,
    /// The comment in the API, without a list of values that [`Input::Choice`] offers.
    pub comment: String,
    /// The value if a file omits the field. `id` stands for the record's id.
    pub default: Option<&'static str>,
    /// Whether its group is refused without it. False if it has a default, or is needed only with some other values.
    pub is_required: bool,
    pub control: Control,
}

#[derive(Clone, Debug)]
pub enum Control {
    Scalar(Scalar),
    Group(Vec<Field>),
    /// In a file, an inline variant stands beside the other fields, and not under the name of this one.
    OneOf {
        variants: Vec<Field>,
        is_inline: bool,
    },
    /// With `may_be_absent`, an empty list and no list have different meanings.
    List {
        item: Box<Control>,
        may_be_absent: bool,
    },
    Map(Scalar),
}

#[derive(Clone, Debug)]
pub struct Scalar {
    pub input: Input,
    pub(crate) descriptor: FieldDescriptor,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Input {
    Text,
    /// Text that usually has many lines, such as a certificate.
    Document,
    Secret,
    Flag,
    /// True, false, or not set.
    OptionalFlag,
    Number,
    Decimal,
    Duration,
    Time,
    Usd,
    Choice(Vec<String>),
    Window,
    Rate,
}

impl Kind {
    /// The fields that files hold, except for the tenant.
    pub fn fields(&self) -> &[Field] {
        self.fields.get_or_init(|| {
            let mut all = group(&self.message);
            all.retain(|field| field.name != "tenant");
            all
        })
    }

    /// The fields that the server sets and that may be shown, such as the time of creation.
    pub fn stamp_fields(&self) -> Vec<Field> {
        stamps(&self.message).map(|(name, descriptor)| field(name, &descriptor)).collect()
    }

    /// The fields that make up a record's name, and so cannot be changed.
    pub fn key_fields(&self) -> &'static [&'static str] {
        if self.name == "exchange_rate" { &["currency", "valid_from"] } else { &["id"] }
    }
}

impl Control {
    /// Whether choosing this variant of a oneof says everything.
    pub fn is_bare(&self) -> bool {
        match self {
            Self::Group(fields) => fields.is_empty(),
            Self::Scalar(scalar) => scalar.input == Input::Flag,
            Self::OneOf { .. } | Self::List { .. } | Self::Map(_) => false,
        }
    }
}

fn group(message: &MessageDescriptor) -> Vec<Field> {
    let mut all: Vec<Field> = Vec::new();
    for (name, descriptor) in fields(message) {
        let next = field(name, &descriptor);
        let Some(oneof) = descriptor.containing_oneof().filter(|oneof| !oneof.is_synthetic()) else {
            all.push(next);
            continue;
        };
        match all.iter_mut().find(|known| known.name == oneof.name()) {
            Some(Field { control: Control::OneOf { variants, .. }, .. }) => variants.push(next),
            _ => all.push(Field {
                name: oneof.name().to_owned(),
                comment: String::new(),
                default: None,
                is_required: is_required(message, oneof.name()),
                control: Control::OneOf { variants: vec![next], is_inline: true },
            }),
        }
    }
    all
}

fn field(name: String, descriptor: &FieldDescriptor) -> Field {
    let mut text = field_comment(descriptor);
    if text.is_empty()
        && !descriptor.is_map()
        && let Form::Message(message) = Form::of(descriptor)
    {
        text = match Shape::of(&message) {
            Shape::Only(inner) => field_comment(&inner),
            Shape::Fields | Shape::OneOf => comment(&message),
        };
    }
    let parent = descriptor.parent_message();
    let default = DEFAULTS.iter().find(|(of, field, _)| *of == parent.name() && *field == name);
    let default = default.map(|(.., value)| *value);
    let is_required = default.is_none() && is_required(parent, descriptor.name());
    Field { comment: split_choices(&text).1, default, is_required, control: control(descriptor), name }
}

fn control(descriptor: &FieldDescriptor) -> Control {
    match Form::of(descriptor) {
        Form::Message(entry) if descriptor.is_map() => Control::Map(scalar(&entry.map_entry_value_field())),
        _ if !descriptor.is_list() => item(descriptor),
        Form::Message(pair) if is_named_value(&pair) => {
            Control::Map(scalar(&pair.get_field_by_name("value").unwrap_or_else(|| descriptor.clone())))
        }
        _ => Control::List {
            item: Box::new(item(descriptor)),
            may_be_absent: descriptor.parent_message().name() == "TextList",
        },
    }
}

/// Returns the control of one value, or of one item of a list.
fn item(descriptor: &FieldDescriptor) -> Control {
    let Form::Message(message) = Form::of(descriptor) else { return Control::Scalar(scalar(descriptor)) };
    match Shape::of(&message) {
        Shape::Fields => Control::Group(group(&message)),
        Shape::Only(inner) => control(&inner),
        Shape::OneOf => {
            let variants = fields(&message).map(|(name, variant)| field(name, &variant)).collect();
            Control::OneOf { variants, is_inline: false }
        }
    }
}

fn scalar(descriptor: &FieldDescriptor) -> Scalar {
    let is_optional = descriptor.containing_oneof().is_some_and(|oneof| oneof.is_synthetic());
    let input = match Form::of(descriptor) {
        Form::Text if is_decimal(descriptor) => Input::Decimal,
        Form::Text if may_be_file(descriptor) => Input::Document,
        Form::Text | Form::Message(_) => match split_choices(&field_comment(descriptor)).0 {
            values if values.is_empty() => Input::Text,
            values => Input::Choice(values),
        },
        Form::Secret => Input::Secret,
        Form::Bool if is_optional => Input::OptionalFlag,
        Form::Bool => Input::Flag,
        Form::Number => Input::Number,
        Form::Duration => Input::Duration,
        Form::Time => Input::Time,
        Form::Usd => Input::Usd,
        Form::Choice(values) => Input::Choice(choices(&values).map(|(name, _)| name).collect()),
        Form::Window => Input::Window,
        Form::Rate => Input::Rate,
    };
    Scalar { input, descriptor: descriptor.clone() }
}

/// A text field is a choice if the first sentence of its comment, or the part before or after a colon, only lists
/// words in backticks. Returns those words, and the rest of the comment.
fn split_choices(comment: &str) -> (Vec<String>, String) {
    let (first, rest) = comment.split_once(". ").unwrap_or((comment.trim_end_matches('.'), ""));
    let is_plain =
        |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || "_.".contains(letter);
    let word = |text: &str| {
        let word = text.strip_prefix('`')?.strip_suffix('`')?;
        word.chars().all(is_plain).then(|| word.to_owned())
    };
    let list = |part: &str| {
        let (others, last) = part.rsplit_once(" or ")?;
        others.split(", ").chain([last]).map(word).collect::<Option<Vec<String>>>()
    };
    let Some(values) = first.split(": ").find_map(list) else { return (Vec::new(), comment.to_owned()) };
    let mut kept = first.split(": ").filter(|part| list(part).is_none()).collect::<Vec<_>>().join(": ");
    if !kept.is_empty() {
        kept += ". ";
    }
    (values, (kept + rest).trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comment_that_only_lists_words_makes_a_choice() {
        for (comment, values, rest) in [
            ("`a`, `b` or `c`.", "a b c", ""),
            ("`1.0` or `1.1`. Empty: `1.1`.", "1.0 1.1", "Empty: `1.1`."),
            ("The mode: `on` or `off`. More.", "on off", "The mode. More."),
            ("`every` or `any`: how many", "every any", "how many."),
        ] {
            let found = split_choices(comment);
            assert_eq!((found.0.join(" ").as_str(), found.1.as_str()), (values, rest));
        }
        for open in ["As `a` or `b`.", "`key/ID` or `tenant`.", "`a` or `b`; for S3 `c`.", ""] {
            assert_eq!(split_choices(open), (Vec::new(), open.to_owned()));
        }
    }
}
