//! The tabs that group the personal pages under three menu entries.

use only1mcp_design::tabs;

use crate::context::Context;
use crate::page::Page;

/// Two pages as (tab, path). The first one is in the menu.
pub(super) struct Group {
    title: &'static str,
    pages: [(&'static str, &'static str); 2],
}

pub(super) const TOOLS: Group =
    Group { title: "My tools", pages: [("Tools", "me/tools"), ("Connect a client", "me/connect")] };
pub(super) const KEYS: Group =
    Group { title: "My keys", pages: [("API keys", "me/keys"), ("Logins and connections", "me/logins")] };
pub(super) const USAGE: Group =
    Group { title: "My usage", pages: [("Recent calls", "me/calls"), ("Spend and limits", "me/spend")] };

impl Group {
    /// Returns the visited page with its title and tabs.
    pub(super) fn page(&self, ctx: &Context, description: &str) -> Page {
        let [(_, menu), _] = self.pages;
        let links = self.pages.map(|(text, path)| (text, ctx.url(path), ctx.path == path));
        Page::new(self.title).menu(menu).description(description).add(tabs(self.title, links))
    }

    /// Returns a page below the first one.
    pub(super) fn child(&self, ctx: &Context, title: &str) -> Page {
        let [(_, path), _] = self.pages;
        Page::new(title).parent(self.title, ctx.url(path))
    }
}
