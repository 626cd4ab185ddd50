//! The tabs that group the personal pages under three menu entries.

use only1mcp_design::tabs;

use crate::context::Context;
use crate::page::Page;

/// Pages as (tab, path). The first one is in the menu.
pub(super) struct Group {
    title: &'static str,
    pages: &'static [(&'static str, &'static str)],
}

pub(super) const TOOLS: Group =
    Group { title: "My tools", pages: &[("Tools", "me/tools"), ("Connect a client", "me/connect")] };
pub(super) const KEYS: Group = Group {
    title: "My keys",
    pages: &[("API keys", "me/keys"), ("Logins and connections", "me/logins"), ("Runs", "me/runs")],
};
pub(super) const USAGE: Group =
    Group { title: "My usage", pages: &[("Recent calls", "me/calls"), ("Spend and limits", "me/spend")] };

impl Group {
    /// Returns the visited page with its title and tabs.
    pub(super) fn page(&self, ctx: &Context, description: &str) -> Page {
        let menu = self.first_path();
        let links = self.pages.iter().map(|&(text, path)| (text, ctx.url(path), ctx.path == path));
        Page::new(self.title).menu(menu).description(description).add(tabs(self.title, links))
    }

    /// Returns a page below the first one.
    pub(super) fn child(&self, ctx: &Context, title: &str) -> Page {
        Page::new(title).parent(self.title, ctx.url(self.first_path()))
    }

    fn first_path(&self) -> &'static str {
        self.pages.first().map_or("", |(_, path)| path)
    }
}
