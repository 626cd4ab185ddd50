//! Values that a page passes on to the next submission. They are encrypted, so no page contains an entered secret.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::Field;
use only1mcp_login::FormCipher;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::params::Params;

const CARRIED_FIELD: &str = "_carried";
/// Names a carried value that the person has cleared.
const CLEARED_FIELD: &str = "_cleared";

impl Context {
    /// A hidden field. The next submission has `text` under `name`, unless a field of that name is filled in.
    pub(crate) fn carry(&self, name: &str, text: &str) -> Markup {
        self.carry_all([(name, text)])
    }

    pub(crate) fn carry_all<'a>(&self, fields: impl IntoIterator<Item = (&'a str, &'a str)>) -> Markup {
        let encrypted = self.cipher.encrypt(&(self.session.csrf_token(), Vec::from_iter(fields)));
        html! { input type="hidden" name=(CARRIED_FIELD) value=(encrypted.unwrap_or_default()); }
    }

    /// A masked field that keeps what was submitted. [`Params::secret`] reads it.
    pub(crate) fn secret_field(&self, name: &str, label: &str) -> Field {
        Field::new_secret(name, label).kept(self.kept_secret(name, self.form.secret(name)))
    }

    /// Returns the argument of [`Field::kept`].
    pub(crate) fn kept_secret(&self, name: &str, text: &str) -> Markup {
        html! {
            @if !text.is_empty() {
                (self.carry(name, text))
                label.field-option { input type="checkbox" name=(CLEARED_FIELD) value=(name); "Clear what I entered" }
            }
        }
    }
}

/// Replaces the carried fields of a form with their values. Errors: one is from another session, or was altered.
pub(crate) fn decrypt(form: &Params, cipher: &FormCipher, csrf_token: &str) -> Result<Params, ConsoleError> {
    let own = || form.iter().filter(|(name, _)| ![CARRIED_FIELD, CLEARED_FIELD].contains(name));
    let filled = own().filter(|(_, text)| !text.trim().is_empty()).map(|(name, _)| name);
    let replaced: BTreeSet<&str> = filled.chain(form.all(CLEARED_FIELD)).collect();
    let mut fields = Vec::new();
    for text in form.all(CARRIED_FIELD) {
        let carried: Option<(String, Vec<(String, String)>)> = cipher.decrypt(text);
        let (_, carried) = carried.filter(|(token, _)| token == csrf_token).ok_or(ConsoleError::Csrf)?;
        fields.extend(carried.into_iter().filter(|(name, _)| !replaced.contains(name.as_str())));
    }
    let carried: BTreeSet<String> = fields.iter().map(|(name, _)| name.clone()).collect();
    let own = own().filter(|(name, _)| !carried.contains(*name));
    Ok(own.map(|(name, text)| (name.to_owned(), text.to_owned())).chain(fields).collect())
}
