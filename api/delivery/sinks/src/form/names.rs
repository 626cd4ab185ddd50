//! Adds user names to a notification when it is sent. The event holds only ids, so it needs no erasure.

use only1mcp_cluster::Opened;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::SlotPart;

use super::{Notice, cut};
use crate::receiver::Connector;

/// Generated ids end with at least this many hexadecimal digits. Other ids are readable, and can be ordinary words.
const GENERATED_DIGITS_MIN: usize = 10;
const NAME_BYTES_MAX: usize = 180;
/// PagerDuty refuses a longer summary.
const TITLE_BYTES_MAX: usize = 1_024;

impl Notice {
    /// Appends the user's name to each generated user id of the sink's tenant, if the sink has `personal: clear`.
    pub(crate) fn with_names(self, link: &Connector) -> Self {
        if link.sink.personal != "clear" {
            return self;
        }
        let annotate_word = |text: &str| -> String {
            // A name would break a link.
            if text.contains("://") {
                return text.to_owned();
            }
            let is_in_id = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
            let with_name = |part: &str| {
                let (id, rest) = part.split_at(part.trim_end_matches(|c| !is_in_id(c)).len());
                let name = is_generated(id).then(|| name_of(link, id)).flatten();
                name.map_or_else(|| part.to_owned(), |name| format!("{id} ({name}){rest}"))
            };
            text.split_inclusive(|c| !is_in_id(c)).map(with_name).collect()
        };
        let annotate =
            |text: &str| text.split_inclusive(char::is_whitespace).map(annotate_word).collect::<String>();
        if let Some((outcome, rest)) = Self::split_outcome(&self.title)
            // An alert of `system` may be about another tenant's person with the same id.
            && !link.sink.tenant.is_system()
            && let Some((id, item)) = rest.split_once(", ")
            && let Some(name) = name_of(link, id)
        {
            // Names are not unique, so the id stays in the text.
            let text = format!("{}\nRequested by {id}.", annotate(&self.text));
            return Self { title: format!("{outcome}: {name}, {item}"), text, ..self };
        }
        Self {
            title: cut(&annotate(&self.title), TITLE_BYTES_MAX).to_owned(),
            text: annotate(&self.text),
            ..self
        }
    }
}

fn is_generated(id: &str) -> bool {
    let digits = id.rsplit_once('-').unwrap_or_default().1;
    digits.len() >= GENERATED_DIGITS_MIN && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn name_of(link: &Connector, id: &str) -> Option<String> {
    let (id, state) = (PrincipalId::new(id).ok()?, link.shared.port.state());
    let person = &state.principals.get(&(link.sink.tenant.clone(), id))?.value;
    let fields = match person
        .personal
        .as_ref()
        .map(|sealed| link.shared.node.personal().open(&state, SlotPart::After, &sealed.slot))
    {
        Some(Opened::Open { fields, .. }) => fields,
        Some(_) => return None,
        None => vec![
            ("display_name".to_owned(), person.display_name.clone()),
            ("email".to_owned(), person.email.clone()),
        ],
    };
    let field = |wanted: &str| {
        fields.iter().find(|(name, value)| name == wanted && !value.is_empty() && value != person.id.as_str())
    };
    let (_, name) = field("display_name").or_else(|| field("email"))?;
    Some(only1mcp_text::isolated(cut(name, NAME_BYTES_MAX)))
}
