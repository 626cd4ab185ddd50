//! The content of a page, which `layout.rs` puts into the frame.

use http::StatusCode;
use maud::{Markup, Render};

use crate::reply::{Outcome, Reply};

#[derive(Default)]
pub(crate) struct Page {
    pub(crate) title: String,
    pub(crate) status: StatusCode,
    /// The pages above this one, as text and URL.
    pub(crate) breadcrumbs: Vec<(String, String)>,
    /// The path of the tab to highlight, if it is not a prefix of the page's path.
    pub(crate) menu: Option<&'static str>,
    pub(crate) description: Markup,
    pub(crate) badges: Vec<Markup>,
    pub(crate) actions: Vec<Markup>,
    pub(crate) content: Vec<Markup>,
}

impl Page {
    pub(crate) fn new(title: &str) -> Self {
        Self { title: title.to_owned(), ..Self::default() }
    }

    pub(crate) fn status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// Names the menu entry that the page belongs to, by its path.
    pub(crate) fn menu(self, path: &'static str) -> Self {
        Self { menu: Some(path), ..self }
    }

    /// Adds a link to a page above this one.
    pub(crate) fn parent(mut self, text: &str, url: String) -> Self {
        self.breadcrumbs.push((text.to_owned(), url));
        self
    }

    /// Sets the sentence below the title.
    pub(crate) fn description(self, description: impl Render) -> Self {
        Self { description: description.render(), ..self }
    }

    /// Adds a status beside the title.
    pub(crate) fn badge(mut self, badge: impl Render) -> Self {
        self.badges.push(badge.render());
        self
    }

    /// Adds a button at the top right. A page has at most one primary button.
    pub(crate) fn action(mut self, action: impl Render) -> Self {
        self.actions.push(action.render());
        self
    }

    /// Adds a block. Blocks are stacked with a gap.
    pub(crate) fn add(mut self, block: impl Render) -> Self {
        self.content.push(block.render());
        self
    }

    pub(crate) fn reply(self) -> Outcome {
        Ok(Reply::Page(Box::new(self)))
    }
}
