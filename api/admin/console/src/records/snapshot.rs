//! The editor's part of a draft. `drafts.js` stores the fields marked `data-draft` with what the person has changed
//! since, and posts them to get the form back, with its rows and in its view.

use maud::{Markup, html};
use only1mcp_files::editor::{Control, Field, Input, is_displayable_reference};

use super::draft_state::DraftState;
use super::target::Target;
use crate::context::Context;
use crate::error::ConsoleError;

const SNAPSHOT_FIELD: &str = "_snapshot";

/// Returns the form's values without its secrets. They are encrypted, because a stored URL may contain a token.
pub(super) fn field(target: &Target<'_>, state: &DraftState) -> Markup {
    let names = secret_names(target.kind.spec.fields());
    let mut values = Vec::new();
    if let DraftState::Form(draft) = state {
        values.extend(draft.iter().filter(|(path, text)| {
            let is_secret = !path.ends_with(".key") && path.split('.').any(|name| names.contains(&name));
            !is_secret || text.is_empty() || is_displayable_reference(text)
        }));
    }
    let encrypted = target.ctx.cipher.encrypt(&values).unwrap_or_default();
    html! { input type="hidden" name=(SNAPSHOT_FIELD) value=(encrypted) disabled data-draft data-secrets=(names.join("|")); }
}

/// Completes the submitted changes with the values of the snapshot.
pub(super) fn restore(ctx: &Context, state: &mut DraftState) -> Result<(), ConsoleError> {
    if let DraftState::Form(draft) = state {
        let values: Vec<(String, String)> =
            ctx.cipher.decrypt(ctx.form.get(SNAPSHOT_FIELD)).ok_or(ConsoleError::Csrf)?;
        *draft =
            values.iter().map(|(path, text)| (path.as_str(), text.as_str())).chain(draft.iter()).collect();
    }
    Ok(())
}

/// Returns the names of the fields that are secrets, or maps of secrets.
fn secret_names(fields: &'static [Field]) -> Vec<&'static str> {
    let mut names = Vec::new();
    for field in fields {
        let control = if let Control::List { item, .. } = &field.control { &**item } else { &field.control };
        match control {
            Control::Scalar(scalar) | Control::Map(scalar) if scalar.input == Input::Secret => {
                names.push(field.name.as_str())
            }
            Control::Group(inner) | Control::OneOf { variants: inner, .. } => {
                names.extend(secret_names(inner))
            }
            Control::Scalar(_) | Control::Map(_) | Control::List { .. } => {}
        }
    }
    names
}
