//! Sorts, counts and pages a table, and offers actions on selected rows. Its state is in the URL.
//!
//! Most lists load up to [`WINDOW_ROWS`] rows and are sorted here. If there are more, the list says what its order and
//! count cover. Keys and people are sorted by the server instead, a page at a time.

use http::Method;
use maud::{Markup, Render, html};
use only1mcp_design::{Heading, Table, TableView, Tone, callout, format, icon, icons};

use crate::bulk::return_field;
use crate::context::Context;
use crate::session::CSRF_FIELD;
use crate::widgets::{NONCE_FIELD, PAGE_PARAM, PAGE_ROWS, random_id};

/// The largest page of the admin API.
pub(crate) const WINDOW_ROWS: u32 = 1_000;
const LONG_PAGE_ROWS: u32 = 500;
/// A column, after `-` for a descending order.
pub(crate) const SORT_PARAM: &str = "sort";
/// Set for pages of [`LONG_PAGE_ROWS`].
const SIZE_PARAM: &str = "rows";
/// The first row to show, among those that were loaded.
const START_PARAM: &str = "row";

/// The orders that the server offers for a list.
pub(crate) struct ServerOrder {
    /// The heading of each sortable column, and its name in `order_by`.
    pub(crate) columns: &'static [(&'static str, &'static str)],
    /// As [`SORT_PARAM`].
    pub(crate) default: &'static str,
}

impl ServerOrder {
    fn chosen<'v>(&self, ctx: &'v Context) -> (&'v str, bool) {
        let asked = parse_sort(ctx.query.get(SORT_PARAM));
        if self.columns.iter().any(|(_, name)| *name == asked.0) { asked } else { parse_sort(self.default) }
    }

    pub(crate) fn order_by(&self, ctx: &Context) -> String {
        let (name, is_descending) = self.chosen(ctx);
        format!("{name}{}", if is_descending { " desc" } else { "" })
    }
}

fn parse_sort(text: &str) -> (&str, bool) {
    text.strip_prefix('-').map_or((text, false), |name| (name, true))
}

fn slug(text: &str) -> String {
    let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join("-").to_lowercase()
}

/// Returns whether a query parameter arranges a list, and so survives a change of its filters.
pub(crate) fn is_arrangement(name: &str) -> bool {
    matches!(name.rsplit('.').next(), Some(SORT_PARAM | SIZE_PARAM))
}

pub(crate) struct List<'v> {
    ctx: &'v Context,
    table: Table,
    /// Precedes the names of its query parameters.
    prefix: String,
    nouns: [String; 2],
    note: String,
    total: Option<u64>,
    next_page_token: Option<String>,
    server_order: Option<&'static ServerOrder>,
    is_paged: bool,
    bulk: Option<(String, Markup)>,
}

impl Context {
    pub(crate) fn list(&self, table: Table) -> List<'_> {
        List {
            ctx: self,
            table,
            prefix: String::new(),
            nouns: ["row", "rows"].map(str::to_owned),
            note: String::new(),
            total: None,
            next_page_token: None,
            server_order: None,
            is_paged: true,
            bulk: None,
        }
    }

    /// Returns the number of rows that a list shows at once.
    pub(crate) fn page_rows(&self) -> u32 {
        if self.query.get(SIZE_PARAM).is_empty() { PAGE_ROWS } else { LONG_PAGE_ROWS }
    }
}

impl List<'_> {
    pub(crate) fn nouns(self, singular: &str, plural: &str) -> Self {
        Self { nouns: [singular, plural].map(str::to_owned), ..self }
    }

    /// Keeps its state apart from that of other lists on the page.
    pub(crate) fn named(self, name: &str) -> Self {
        Self { prefix: slug(name) + ".", ..self }
    }

    /// A remark after the count.
    pub(crate) fn note(self, note: &str) -> Self {
        Self { note: note.to_owned(), ..self }
    }

    /// The length of the whole list, if the server reports it.
    pub(crate) fn total(self, total: Option<u64>) -> Self {
        Self { total, ..self }
    }

    /// The table holds the page of the API that [`PAGE_PARAM`] names.
    pub(crate) fn next(self, next_page_token: &str) -> Self {
        Self { next_page_token: Some(next_page_token.to_owned()), ..self }
    }

    pub(crate) fn sorted_by_server(self, order: Option<&'static ServerOrder>) -> Self {
        Self { server_order: order, ..self }
    }

    pub(crate) fn unpaged(self) -> Self {
        Self { is_paged: false, ..self }
    }

    /// Adds a form that posts the selected rows to `path`, if the caller may.
    pub(crate) fn bulk(self, path: &str, controls: impl Render) -> Self {
        Self { bulk: Some((path.to_owned(), controls.render())), ..self }
    }

    fn param(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    fn next_token(&self) -> Option<&str> {
        self.next_page_token.as_deref().filter(|token| !token.is_empty())
    }

    fn is_continued(&self) -> bool {
        self.next_page_token.is_some() && !self.ctx.query.get(PAGE_PARAM).is_empty()
    }

    fn is_partial(&self) -> bool {
        self.is_continued() || self.next_token().is_some()
    }

    /// Returns the URL of the list's start, with `changes`.
    fn restart_url(&self, changes: &[(&str, &str)]) -> String {
        self.ctx.here_with(&[changes, &[(self.param(START_PARAM).as_str(), ""), (PAGE_PARAM, "")]].concat())
    }

    fn headings(&self) -> Vec<Option<Heading>> {
        let param = self.param(SORT_PARAM);
        let asked = parse_sort(self.ctx.query.get(&param));
        let (chosen, is_descending) = self.server_order.map_or(asked, |order| order.chosen(self.ctx));
        let heading = |text: &str| {
            let name = match self.server_order {
                Some(order) => order.columns.iter().find(|(heading, _)| *heading == text)?.1.to_owned(),
                None => Some(slug(text)).filter(|name| !name.is_empty())?,
            };
            let is_descending = (name == chosen).then_some(is_descending);
            let sort = if is_descending == Some(false) { format!("-{name}") } else { name };
            Some(Heading { url: self.restart_url(&[(&param, &sort)]), is_descending })
        };
        self.table
            .headings()
            .filter(|_| self.table.row_count() > 1 || self.is_partial())
            .map(heading)
            .collect()
    }

    fn summary(&self, start: usize, shown: usize) -> String {
        let ([singular, plural], loaded) = (&self.nouns, self.table.row_count());
        let quantity = |count| format::quantity(count, singular, plural);
        let all = match (self.is_partial(), self.total) {
            (false, _) => quantity(loaded as u64),
            (true, Some(total)) => quantity(total),
            (true, None) => format!("at least {}", quantity(loaded as u64)),
        };
        match shown {
            0 => String::new(),
            _ if self.is_continued() && self.total.is_none() => {
                format!("{} on this page", quantity(shown as u64))
            }
            _ if self.is_continued() => format!("{shown} of {all}"),
            _ if shown == loaded && !self.is_partial() => all,
            _ => format!("{}–{} of {all}", format::count(start + 1), format::count(start + shown)),
        }
    }

    fn foot(&self, start: usize, shown: usize, size: usize) -> Markup {
        let (ctx, param) = (self.ctx, self.param(START_PARAM));
        let at = |row: usize| ctx.here_with(&[(&param, &row.to_string())]);
        let next = match start + shown < self.table.row_count() {
            true => Some(at(start + shown)),
            false => self.next_token().map(|token| ctx.here_with(&[(&param, ""), (PAGE_PARAM, token)])),
        };
        let texts: Vec<String> = [self.summary(start, shown), self.note.clone()]
            .into_iter()
            .filter(|text| !text.is_empty())
            .collect();
        html! {
            @if !texts.is_empty() || self.is_partial() {
                div.pagination {
                    span { (texts.join(" · ")) }
                    div.actions {
                        @if self.is_paged && shown > PAGE_ROWS as usize {
                            a.button.small href=(self.restart_url(&[(SIZE_PARAM, "")])) { (PAGE_ROWS) " per page" }
                        } @else if self.is_paged && next.is_some() {
                            a.button.small href=(self.restart_url(&[(SIZE_PARAM, &LONG_PAGE_ROWS.to_string())])) { (LONG_PAGE_ROWS) " per page" }
                        }
                        @if start > 0 || self.is_continued() { a.button.small href=(self.restart_url(&[])) { "First page" } }
                        @if start > 0 { a.button.small rel="prev" href=(at(start.saturating_sub(size))) { "Previous" } }
                        @if let Some(url) = next { a.button.small rel="next" href=(url) { "Next" (icon(icons::LuChevronRight)) } }
                    }
                }
            }
        }
    }
}

impl Render for List<'_> {
    fn render(&self) -> Markup {
        let (ctx, loaded, headings) = (self.ctx, self.table.row_count(), self.headings());
        let sort = headings
            .iter()
            .enumerate()
            .find_map(|(column, heading)| Some((column, heading.as_ref()?.is_descending?)));
        let sort = sort.filter(|_| self.server_order.is_none());
        let order = sort.map_or_else(
            || (0..loaded).collect(),
            |(column, is_descending)| self.table.order(column, is_descending),
        );
        let size = if self.is_paged { ctx.page_rows() as usize } else { loaded.max(1) };
        // Rows may have been deleted since the link was made.
        let start = ctx
            .query
            .get(&self.param(START_PARAM))
            .parse::<usize>()
            .unwrap_or(0)
            .min(loaded.saturating_sub(1))
            / size
            * size;
        let rows = order.get(start..loaded.min(start + size)).unwrap_or_default();
        let bulk = self
            .bulk
            .as_ref()
            .filter(|(path, _)| self.table.has_checkboxes() && ctx.may_request(&Method::POST, path));
        let form = bulk.map(|_| format!("bulk-{}", random_id()));
        let view = TableView {
            rows,
            headings,
            form: form.as_deref(),
            hides_checkboxes: self.bulk.is_some() && bulk.is_none(),
        };
        let [singular, plural] = &self.nouns;
        html! {
            @if sort.is_some() && self.is_partial() {
                div.list-notice { (callout(Tone::Warning, html! {
                    "This order covers only " (format::quantity(loaded as u64, singular, plural))
                    ", not the whole list. Narrow the list to sort all of it."
                })) }
            }
            @if let Some((path, controls)) = bulk {
                form.bulk-bar id=[&form] method="post" action=(ctx.url(path)) data-no-draft {
                    input type="hidden" name=(CSRF_FIELD) value=(ctx.session.csrf_token());
                    input type="hidden" name=(NONCE_FIELD) value=(random_id());
                    (return_field(ctx))
                    span data-selected-count aria-live="polite" {}
                    (controls)
                }
            }
            (self.table.render_view(&view))
            (self.foot(start, rows.len(), size))
        }
    }
}
