//! Acts on the selected rows of a list: asks first, and then reports what happened to each.

use std::collections::BTreeSet;

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Card, SELECTED_FIELD, Table, Tone, badge, callout, format};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use tonic::Code;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::text::capitalized;
use crate::widgets::panel;

/// Twice the longest page.
const SELECTED_MAX: usize = 1_000;
/// The writes that are in flight together.
pub(crate) const BATCH: usize = 8;
const CONFIRMED_FIELD: &str = "confirmed";

/// Returns the values of the checked rows, each once.
pub(crate) fn selected(ctx: &Context) -> Result<Vec<&str>, ConsoleError> {
    distinct(ctx.form.iter().filter(|(name, _)| *name == SELECTED_FIELD).map(|(_, value)| value))
}

fn distinct<'a>(values: impl Iterator<Item = &'a str>) -> Result<Vec<&'a str>, ConsoleError> {
    let mut seen = BTreeSet::new();
    let values: Vec<&str> = values.filter(|value| !value.is_empty() && seen.insert(*value)).collect();
    match values.len() {
        0 => Err(ConsoleError::Invalid(
            "Nothing is selected. Go back, and select at least one row.".to_owned(),
        )),
        1..=SELECTED_MAX => Ok(values),
        _ => Err(ConsoleError::Invalid(format!(
            "Select at most {} rows at once.",
            format::count(SELECTED_MAX)
        ))),
    }
}

pub(crate) fn is_confirmed(ctx: &Context) -> bool {
    !ctx.form.get(CONFIRMED_FIELD).is_empty()
}

/// Names this page for [`return_url`].
pub(crate) fn return_field(ctx: &Context) -> Markup {
    let here = ctx.here_with(&[]);
    html! { input type="hidden" name="return" value=(here.strip_prefix(&ctx.url("")).unwrap_or_default()); }
}

/// Returns the page that the form names, if it is one of this tenant's, and otherwise the start page.
pub(crate) fn return_url(ctx: &Context) -> String {
    ctx.return_url(ctx.form.get("return")).unwrap_or_else(|| ctx.url(""))
}

#[derive(Clone)]
pub(crate) enum Progress {
    Ready,
    /// With the reason why it is left as it is.
    Unchanged(String),
    /// The write may have taken effect.
    Unknown,
    Done(pb::WriteResult),
}

impl Progress {
    pub(crate) fn after_write(result: Result<Option<pb::WriteResult>, tonic::Status>) -> Self {
        match result {
            Ok(result) => Self::Done(result.unwrap_or_default()),
            Err(status) => match status.code() {
                Code::Unavailable
                | Code::DeadlineExceeded
                | Code::Cancelled
                | Code::Unknown
                | Code::Internal => Self::Unknown,
                _ => Self::refused(status),
            },
        }
    }

    pub(crate) fn refused(error: impl Into<ConsoleError>) -> Self {
        let error = error.into();
        Self::Unchanged(format!("{} ({})", error.sentence(), error.code()))
    }
}

/// A selected row.
pub(crate) struct Item<'a> {
    pub(crate) id: &'a str,
    pub(crate) name: String,
    pub(crate) progress: Progress,
}

impl<'a> Item<'a> {
    pub(crate) fn missing(id: &'a str) -> Self {
        Self { id, name: id.to_owned(), progress: Progress::Unchanged("It no longer exists.".to_owned()) }
    }

    pub(crate) fn is_ready(&self) -> bool {
        matches!(self.progress, Progress::Ready)
    }
}

/// The words for an action.
pub(crate) struct BulkAction<'a> {
    /// As `Revoke`.
    pub(crate) verb: &'a str,
    /// As `revoked`.
    pub(crate) participle: &'a str,
    pub(crate) nouns: (&'a str, &'a str),
    pub(crate) effect: &'a str,
    pub(crate) is_destructive: bool,
}

impl BulkAction<'_> {
    fn quantity(&self, count: usize) -> String {
        format::quantity(count as u64, self.nouns.0, self.nouns.1)
    }

    /// The page that asks. Its form posts the items that are ready to the same URL, with the fields `hidden`.
    pub(crate) fn confirmation(
        &self,
        ctx: &Context,
        items: &[Item<'_>],
        warnings: &[String],
        hidden: &Markup,
    ) -> Outcome {
        let ready = items.iter().filter(|item| item.is_ready()).count();
        if ready == 0 {
            return self.report(ctx, items);
        }
        let label = format!("{} {}", self.verb, self.quantity(ready));
        let form = html! {
            @for item in items.iter().filter(|item| item.is_ready()) { input type="hidden" name=(SELECTED_FIELD) value=(item.id); }
            input type="hidden" name="return" value=(ctx.form.get("return"));
            (hidden)
            (crate::records::warnings(warnings))
            @if ready < items.len() {
                (callout(Tone::Warning, format!("{} will be skipped.", self.quantity(items.len() - ready))))
            }
            (self.table(items))
            div.actions {
                button.button.primary.danger[self.is_destructive] name=(CONFIRMED_FIELD) value="true" { (label) }
                a.button href=(return_url(ctx)) { "Cancel" }
            }
        };
        Page::new(&format!("{label}?"))
            .description(self.effect)
            .add(html! { div.narrow { (ctx.post_form(&ctx.path, form)) } })
            .reply()
    }

    /// Returns to the list if all went well, and otherwise shows each item's outcome.
    pub(crate) fn report(&self, ctx: &Context, items: &[Item<'_>]) -> Outcome {
        let (mut done, mut warnings) = (0, BTreeSet::new());
        for item in items {
            let Progress::Done(result) = &item.progress else { continue };
            done += 1;
            warnings.extend(result.warnings.iter().cloned());
            // INVARIANT: P4
            if result.wait() == pb::write_result::Wait::Incomplete {
                warnings.insert("The change is stored, but not every node confirmed it in time.".to_owned());
            }
        }
        if done == items.len() && warnings.is_empty() {
            return Reply::redirect(return_url(ctx), format!("{} {}.", self.quantity(done), self.participle));
        }
        Page::new(&format!("{done} of {} {}", self.quantity(items.len()), self.participle))
            .status(if done == 0 { StatusCode::CONFLICT } else { StatusCode::OK })
            .add(html! { div.narrow.stack {
                (crate::records::warnings(&Vec::from_iter(warnings)))
                (self.table(items))
                div.actions { a.button.primary href=(return_url(ctx)) { "Back to the list" } }
            } })
            .reply()
    }

    /// Lists the items, those with a problem first.
    fn table(&self, items: &[Item<'_>]) -> Card {
        let mut sorted: Vec<_> = items.iter().collect();
        sorted.sort_by_key(|item| matches!(item.progress, Progress::Ready | Progress::Done(_)));
        let mut table = Table::new("Selection").column(&capitalized(self.nouns.0)).column("Outcome");
        for item in sorted {
            let (tone, outcome, detail) = match &item.progress {
                Progress::Ready => (Tone::Neutral, format!("Will be {}", self.participle), ""),
                Progress::Unchanged(reason) => (Tone::Warning, "Not changed".to_owned(), reason.as_str()),
                Progress::Unknown => (
                    Tone::Danger,
                    "Unknown".to_owned(),
                    "The cluster did not confirm it. Check the list, and try again.",
                ),
                Progress::Done(_) => (Tone::Success, capitalized(self.participle), ""),
            };
            table.push([
                html! { bdi { (visible(&item.name)) } @if item.name != item.id { span.subtext { (visible(item.id)) } } },
                html! { (badge(tone, &outcome)) span.subtext { (detail) } },
            ]);
        }
        panel(table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selected_max() {
        for (count, fits) in [(0, false), (SELECTED_MAX, true), (SELECTED_MAX + 1, false)] {
            let ids: Vec<String> = (0..count).chain(0..count).map(|id| id.to_string()).collect();
            assert_eq!(
                distinct(ids.iter().map(String::as_str)).ok().map(|ids| ids.len()),
                fits.then_some(count)
            );
        }
    }

    #[test]
    fn a_timeout_is_not_reported_as_a_failure() {
        let after = |code| Progress::after_write(Err(tonic::Status::new(code, "no")));
        assert!(matches!(after(Code::DeadlineExceeded), Progress::Unknown));
        assert!(matches!(after(Code::PermissionDenied), Progress::Unchanged(_)));
    }
}
