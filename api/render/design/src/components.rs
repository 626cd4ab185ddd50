//! The building blocks of a page, apart from tables and form fields.

use maud::{Markup, PreEscaped, Render, html};

use crate::icons;

/// One of [`icons`].
pub type Icon = &'static icondata_core::IconData;

/// What a color means. Color never carries a meaning alone: a text says the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Tone {
    #[default]
    Neutral,
    Info,
    Success,
    Warning,
    Danger,
}

impl Tone {
    /// The CSS class that sets `--tone` and `--tone-fill`.
    pub fn class(self) -> &'static str {
        match self {
            Self::Neutral => "neutral",
            Self::Info => "info",
            Self::Success => "success",
            Self::Warning => "warning",
            Self::Danger => "danger",
        }
    }

    pub fn icon(self) -> Icon {
        match self {
            Self::Neutral | Self::Info => icons::LuInfo,
            Self::Success => icons::LuCircleCheck,
            Self::Warning => icons::LuTriangleAlert,
            Self::Danger => icons::LuCircleAlert,
        }
    }
}

/// A decorative icon in the color of the text.
pub fn icon(icon: Icon) -> Markup {
    html! { svg.icon viewBox="0 0 24 24" aria-hidden="true" { (PreEscaped(icon.data)) } }
}

/// A status in a word or two.
pub fn badge(tone: Tone, text: &str) -> Markup {
    html! { span class={ "badge " (tone.class()) } { (text) } }
}

/// A message that stands out from the page.
pub fn callout(tone: Tone, content: impl Render) -> Markup {
    let role = if tone == Tone::Danger { "alert" } else { "status" };
    html! { div class={ "callout " (tone.class()) } role=(role) { (icon(tone.icon())) div { (content) } } }
}

/// An id or a short value, with a button that copies it.
pub fn copyable(text: &str) -> Markup {
    html! { span.copyable { code { (text) } (copy_button()) } }
}

/// Text whose lines and spaces matter, with a button that copies it. `label` names it for screen readers.
pub fn code_block(label: &str, text: &str) -> Markup {
    html! { div.code-block { pre tabindex="0" role="group" aria-label=(label) { code { (text) } } (copy_button()) } }
}

fn copy_button() -> Markup {
    html! { button.icon-button type="button" data-copy aria-label="Copy" title="Copy" { (icon(icons::LuCopy)) } }
}

/// Names and their values. Those with an empty value are left out.
pub fn facts<'a>(facts: impl IntoIterator<Item = (&'a str, Markup)>) -> Markup {
    let known = facts.into_iter().filter(|(_, value)| !value.0.is_empty());
    html! { dl.facts { @for (name, value) in known { div { dt { (name) } dd { (value) } } } } }
}

/// Links to the views of one subject, as (text, URL, whether it is the current one).
pub fn tabs<'a>(label: &str, tabs: impl IntoIterator<Item = (&'a str, String, bool)>) -> Markup {
    html! {
        nav.tabs aria-label=(label) {
            @for (text, url, is_current) in tabs { a href=(url) aria-current=[is_current.then_some("page")] { (text) } }
        }
    }
}

/// A bar that shows how much of a limit is used. It changes its color at 80 and at 100 percent.
pub fn meter(label: &str, percent: u64) -> Markup {
    let tone = match percent {
        0..80 => Tone::Info,
        80..100 => Tone::Warning,
        _ => Tone::Danger,
    };
    html! {
        span class={ "meter " (tone.class()) } {
            progress max="100" value=(percent.min(100)) aria-label=(label) {}
            span { (percent) "%" }
        }
    }
}

/// A modal dialog, which `button command="show-modal" commandfor=(id)` opens.
pub fn dialog(id: &str, title: &str, content: impl Render) -> Markup {
    html! {
        dialog.modal id=(id) aria-label=(title) closedby="any" {
            div.modal-head {
                h2 { (title) }
                button.icon-button type="button" command="close" commandfor=(id) aria-label="Close" { (icon(icons::LuX)) }
            }
            (content)
        }
    }
}

/// A titled section of a page.
#[derive(Default)]
pub struct Card {
    title: String,
    note: String,
    actions: Vec<Markup>,
    content: Vec<Markup>,
}

impl Card {
    /// Without a title, the card has no head.
    pub fn new(title: &str) -> Self {
        Self { title: title.to_owned(), ..Self::default() }
    }

    /// A line below the title.
    pub fn note(self, note: &str) -> Self {
        Self { note: note.to_owned(), ..self }
    }

    /// A link or button beside the title.
    pub fn action(mut self, action: impl Render) -> Self {
        self.actions.push(action.render());
        self
    }

    /// Content with padding. Its children are stacked with a gap.
    pub fn body(self, content: impl Render) -> Self {
        self.flush(html! { div.card-body { (content) } })
    }

    /// Content that reaches the edges, such as a table.
    pub fn flush(mut self, content: impl Render) -> Self {
        self.content.push(content.render());
        self
    }
}

impl Render for Card {
    fn render(&self) -> Markup {
        html! {
            section.card {
                @if !self.title.is_empty() {
                    div.card-head {
                        div { h2 { (self.title) } @if !self.note.is_empty() { p.muted { (self.note) } } }
                        div.actions { @for action in &self.actions { (action) } }
                    }
                }
                @for part in &self.content { (part) }
            }
        }
    }
}

/// A headline figure.
#[derive(Default)]
pub struct Stat {
    label: String,
    value: String,
    note: String,
    tone: Tone,
    url: Option<String>,
}

impl Stat {
    pub fn new(label: &str, value: impl Into<String>) -> Self {
        Self { label: label.to_owned(), value: value.into(), ..Self::default() }
    }

    /// A line below the figure, such as its period or its change.
    pub fn note(self, tone: Tone, note: impl Into<String>) -> Self {
        Self { note: note.into(), tone, ..self }
    }

    /// Where the rows behind the figure are.
    pub fn link(self, url: Option<String>) -> Self {
        Self { url, ..self }
    }
}

/// A row of headline figures.
pub fn stats(stats: impl IntoIterator<Item = Stat>) -> Markup {
    html! {
        div.stats {
            @for stat in stats {
                @let content = html! {
                    span.stat-label { (stat.label) }
                    span.stat-value { (stat.value) }
                    @if !stat.note.is_empty() { span class={ "stat-note " (stat.tone.class()) } { (stat.note) } }
                };
                @if let Some(url) = &stat.url { a.stat href=(url) { (content) } } @else { div.stat { (content) } }
            }
        }
    }
}

/// What stands in place of content that is missing: what would be here, and how to get it.
pub struct Empty {
    icon: Icon,
    title: String,
    text: String,
    action: Markup,
}

impl Empty {
    pub fn new(icon: Icon, title: &str, text: &str) -> Self {
        Self { icon, title: title.to_owned(), text: text.to_owned(), action: Markup::default() }
    }

    pub fn action(self, action: impl Render) -> Self {
        Self { action: action.render(), ..self }
    }
}

impl Render for Empty {
    fn render(&self) -> Markup {
        html! {
            div.empty-state {
                span.empty-icon { (icon(self.icon)) }
                p.empty-title { (self.title) }
                p.muted { (self.text) }
                (self.action)
            }
        }
    }
}
