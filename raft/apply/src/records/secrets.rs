//! Lets the secret fields of any kind hold references.

use std::borrow::Cow;

use only1mcp_domain::limits::release_35;
use only1mcp_domain::secret_reference::{SecretField, Template};

use crate::audit::Report;
use crate::event_text::bounded;
use crate::records::Kind;

pub(crate) type SecretFields<T> = Option<fn(&mut T) -> Vec<SecretField<'_>>>;

/// Returns the record as the rules of its kind check it.
pub(crate) fn with_stand_ins<T: Kind>(record: &T, level: u32) -> Cow<'_, T> {
    let mut record = Cow::Borrowed(record);
    if let Some(fields) = T::SECRETS.filter(|_| level >= release_35::INFRASTRUCTURE) {
        fields(record.to_mut()).into_iter().for_each(SecretField::use_stand_in);
    }
    record
}

/// Adds the record's references to its event, without the text around them.
pub(super) fn report_references<T: Kind>(report: Report, record: &T, level: u32) -> Report {
    let Some(fields) = T::SECRETS.filter(|_| level >= release_35::INFRASTRUCTURE) else { return report };
    let mut named = Vec::new();
    for field in fields(&mut record.clone()) {
        let Some(template) = Template::from_stored(field.text) else { continue };
        named.extend(template.references().map(|reference| format!("{}={reference}", field.name)));
    }
    if named.is_empty() {
        report
    } else {
        report.detail("secret_references", bounded::<String>(named.join(", ")))
    }
}
