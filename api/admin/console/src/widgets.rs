//! Components that depend on the request: forms, links, confirmations and pagination.

use http::Method;
use maud::{Markup, Render, html};
use only1mcp_design::{Card, code_block, dialog, icon, icons};

use crate::context::Context;
use crate::params::segment;
use crate::records::kind_title;
use crate::session::CSRF_FIELD;

/// The form field that makes each rendering of a form a write of its own.
pub(crate) const NONCE_FIELD: &str = "_nonce";
/// The query parameter that holds a list's page token.
pub(crate) const PAGE_PARAM: &str = "page";
/// The rows of a list on one page.
pub(crate) const PAGE_ROWS: u32 = 50;

pub(crate) fn random_id() -> String {
    let mut bytes = [0; 16];
    aws_lc_rs::rand::fill(&mut bytes)
        .map(|()| format!("{:032x}", u128::from_be_bytes(bytes)))
        .unwrap_or_default()
}

impl Context {
    /// A form that posts to `path`, or nothing if the caller may not submit it. Its children are stacked with a gap.
    pub(crate) fn post_form(&self, path: &str, content: impl Render) -> Markup {
        html! {
            @if self.may_request(&Method::POST, path) {
                form.stack method="post" action=(self.url(path)) {
                    input type="hidden" name=(CSRF_FIELD) value=(self.session.csrf_token());
                    input type="hidden" name=(NONCE_FIELD) value=(random_id());
                    (content)
                }
            }
        }
    }

    /// A row of fields whose values go into this page's URL. The script submits it when a choice changes.
    pub(crate) fn filters(&self, fields: impl Render) -> Markup {
        html! {
            form.filters method="get" action=(self.url(&self.path)) data-filters {
                (fields)
                @for (name, value) in self.query.iter().filter(|(name, _)| crate::list::is_arrangement(name)) {
                    input type="hidden" name=(name) value=(value);
                }
                button.button { "Apply" }
                @if self.query.iter().any(|(_, value)| !value.is_empty()) { a.button href=(self.url(&self.path)) { "Reset" } }
            }
        }
    }

    /// `content` as a link to `path`, or plain if the caller may not open that page.
    pub(crate) fn anchor(&self, path: &str, content: impl Render) -> Markup {
        html! { @if let Some(url) = self.link(path, &[]) { a href=(url) { (content) } } @else { (content) } }
    }

    /// A link that looks like a button, or nothing if the caller may not open that page. `class` is empty, or has
    /// `primary` or `small`.
    pub(crate) fn link_button(&self, path: &str, class: &str, content: impl Render) -> Markup {
        html! { @if let Some(url) = self.link(path, &[]) { a class={ "button " (class) } href=(url) { (content) } } }
    }

    /// A button to a record under Advanced, or without `id` to the list of its kind. No task page opens an editor itself.
    pub(crate) fn advanced(&self, kind: &str, id: &str) -> Markup {
        match id {
            "" => self.link_button(&format!("records/{kind}"), "", format!("Advanced: {}", kind_title(kind))),
            id => self.link_button(&format!("records/{kind}/{}", segment(id)), "", "Advanced settings"),
        }
    }

    /// A button that asks before it posts to `path`, or nothing if the caller may not. `class` is empty, or has `danger`
    /// or `small`. `content` says what will happen, and may have fields.
    pub(crate) fn confirm(
        &self,
        path: &str,
        class: &str,
        label: &str,
        question: &str,
        content: impl Render,
    ) -> Markup {
        let id = format!("confirm-{}", random_id());
        let form = self.post_form(
            path,
            html! {
                (content)
                div.actions {
                    button.button type="button" command="close" commandfor=(id) { "Cancel" }
                    button.button.primary.danger[class.contains("danger")] { (label) }
                }
            },
        );
        html! {
            @if !form.0.is_empty() {
                button class={ "button " (class) } type="button" command="show-modal" commandfor=(id) { (label) }
                (dialog(&id, question, &form))
            }
        }
    }

    /// The foot of a log, whose order is fixed: `summary`, and links to the first and the next page where they exist.
    pub(crate) fn pagination(&self, summary: &str, next_page_token: &str) -> Markup {
        let is_first = self.query.get(PAGE_PARAM).is_empty();
        html! {
            @if !(is_first && next_page_token.is_empty() && summary.is_empty()) {
                div.pagination {
                    span { (summary) }
                    div.actions {
                        @if !is_first { a.button.small href=(self.here_with(&[(PAGE_PARAM, "")])) { "First page" } }
                        @if !next_page_token.is_empty() {
                            a.button.small rel="next" href=(self.here_with(&[(PAGE_PARAM, next_page_token)])) {
                                "Next" (icon(icons::LuChevronRight))
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Stands in for slow content, which the script loads from `url` as a [`crate::reply::Reply::Fragment`].
pub(crate) fn deferred(label: &str, url: &str) -> Markup {
    html! {
        div.deferred data-load=(url) role="status" { span { "Loading " (label) "…" } noscript { a href=(url) { "Open" } } }
    }
}

/// The `ctl` command that does the same as a page. Each argument is quoted for a POSIX shell.
pub(crate) fn ctl_command(arguments: &[&str]) -> Markup {
    let is_plain = |text: &str| {
        !text.is_empty()
            && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_./:@,=".contains(letter))
    };
    let quote = |text: &&str| match is_plain(text) {
        true => (*text).to_owned(),
        false => format!("'{}'", text.replace('\'', r"'\''")),
    };
    let command = format!("only1mcp ctl {}", arguments.iter().map(quote).collect::<Vec<_>>().join(" "));
    html! { details { summary { "Command line" } (code_block("Command", &command)) } }
}

/// A card that holds only `content`, such as a table or an empty state.
pub(crate) fn panel(content: impl Render) -> Card {
    Card::new("").flush(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_of_a_command_stay_text() {
        let markup = ctl_command(&["key", "create", "--label", "it's $(id)"]).into_string();
        assert!(markup.contains(r"only1mcp ctl key create --label 'it'\''s $(id)'"), "{markup}");
    }
}
