//! The frame around every page: sidebar, breadcrumbs, search, and the side panel.

use maud::{DOCTYPE, Markup, Render, html};
use only1mcp_design::{Standalone, THEME_COOKIE, Tone, callout, icon, icons, initial, logo};

use crate::assets;
use crate::context::Context;
use crate::dispatch::ROOT;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::port::Appearance;
use crate::session::CSRF_FIELD;
use crate::{menu, navigation};

/// A complete HTML document around `body`.
pub(crate) fn document(
    title: &str,
    appearance: &Appearance,
    theme: Option<&str>,
    body: impl Render,
) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" data-theme=[theme.and_then(only1mcp_design::theme)] {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · " @if appearance.name.is_empty() { "Only1MCP" } @else { (appearance.name) } }
                link rel="icon" href=(assets::url("favicon.svg", &[]));
                link rel="stylesheet" href=(assets::url("console.css", &[]));
                @if !appearance.color.is_empty() {
                    link rel="stylesheet" href=(assets::url("accent.css", &[("color", &appearance.color)]));
                }
                @for (name, _) in assets::SCRIPTS { script type="module" src=(assets::url(name, &[])) {} }
            }
            body { (body) }
        }
    }
}

/// The page for an error that leaves no frame to show it in.
pub(crate) fn failure(error: &ConsoleError) -> Markup {
    let (title, _) = error.heading();
    let content = html! {
        p { (error.sentence()) " " code { (error.code()) } }
        a.button href={ (ROOT) "/" } { "Go to the start page" }
    };
    let body = Standalone { name: "", logo_url: None, title, outcome: Some(Tone::Danger), content };
    document(title, &Appearance::default(), None, body)
}

pub(crate) fn render(ctx: &Context, page: &Page, notice: Option<&str>) -> Markup {
    let appearance = ctx.port.appearance(&ctx.tenant).unwrap_or_default();
    let body = html! {
        a.skip-link href="#main" { "Skip to content" }
        div.shell {
            (sidebar(ctx, page, &appearance))
            div.workspace {
                (top_bar(ctx, page, &appearance))
                (navigation::section_tabs(ctx, page))
                main.content.stack #main tabindex="-1" {
                    (heading(page))
                    @if let Some(notice) = notice { (callout(Tone::Success, notice)) }
                    @for block in &page.content { (block) }
                }
            }
        }
        (palette(ctx))
        form #filter-relay method="post" action=(ctx.url("filter")) hidden data-no-draft {
            input type="hidden" name=(CSRF_FIELD) value=(ctx.session.csrf_token());
            input type="hidden" name="to";
            input type="hidden" name="query";
        }
        (crate::expiry::markup(ctx, page))
        dialog.side-panel #panel aria-label="Details" closedby="any" {
            div.side-panel-head {
                a data-panel-link href="#main" { "Open as a page" }
                button.icon-button type="button" command="close" commandfor="panel" aria-label="Close" { (icon(icons::LuX)) }
            }
            div.stack data-panel-content {}
        }
    };
    document(&page.title, &appearance, ctx.cookie(THEME_COOKIE), body)
}

fn sidebar(ctx: &Context, page: &Page, appearance: &Appearance) -> Markup {
    let caller = &ctx.caller;
    let name = if caller.display_name.is_empty() { &caller.principal } else { &caller.display_name };
    html! {
        aside.sidebar #sidebar popover aria-label="Sidebar" {
            div.brand {
                a href=(ctx.url("")) { (logo(&appearance.name, appearance.logo_url.as_deref())) span { (appearance.name) span.subtext { "Only1MCP" } } }
                @if let Some(url) = ctx.link("tenants", &[]) {
                    a.icon-button href=(url) aria-label="Switch tenant" title="Switch tenant" { (icon(icons::LuChevronsUpDown)) }
                }
            }
            (navigation::sidebar(ctx, page))
            div.account {
                span.avatar aria-hidden="true" { (initial(name)) }
                span.account-name title=(caller.principal) { bdi { (name) } span.subtext { (caller.roles.join(", ")) } }
                form method="post" action={ (ROOT) "/-/logout" } {
                    input type="hidden" name=(CSRF_FIELD) value=(ctx.session.csrf_token());
                    button.icon-button aria-label="Log out" title="Log out" { (icon(icons::LuLogOut)) }
                }
            }
        }
    }
}

fn top_bar(ctx: &Context, page: &Page, appearance: &Appearance) -> Markup {
    html! {
        header.top-bar {
            button.icon-button.menu-button type="button" popovertarget="sidebar" aria-label="Menu" { (icon(icons::LuMenu)) }
            nav aria-label="Breadcrumbs" {
                ol.breadcrumbs {
                    li { a href=(ctx.url("")) { (appearance.name) } }
                    @for (text, url) in &page.breadcrumbs { li { a href=(url) { (text) } } }
                    li aria-current="page" { (page.title) }
                }
            }
            button.search-button type="button" command="show-modal" commandfor="palette" aria-label="Search" {
                (icon(icons::LuSearch)) span { "Search" } kbd aria-hidden="true" { "/" }
            }
            (crate::zone::switch(ctx))
            button.icon-button type="button" data-theme-switch aria-label="Switch theme" title="Switch theme" {
                (icon(icons::LuSunMoon))
            }
        }
    }
}

fn heading(page: &Page) -> Markup {
    html! {
        div.page-head {
            div {
                div.actions { h1 { (page.title) } @for badge in &page.badges { (badge) } }
                @if !page.description.0.is_empty() { p.muted { (page.description) } }
            }
            div.actions { @for action in &page.actions { (action) } }
        }
    }
}

/// The search dialog. The script filters its list of pages; the form searches records.
fn palette(ctx: &Context) -> Markup {
    html! {
        dialog.palette #palette aria-label="Search" closedby="any" {
            form method="post" action=(ctx.url("search")) role="search" data-no-draft {
                input type="hidden" name=(CSRF_FIELD) value=(ctx.session.csrf_token());
                input type="search" name="q" aria-label="Search" autocomplete="off"
                    placeholder="Go to a page, search by name, or paste an ID";
                div.palette-results {
                    @for (section, entry) in menu::all().filter(|(_, entry)| entry.is_open_to(ctx)) {
                        a href=(ctx.url(entry.path)) data-keywords=(entry.keywords) { (icon(section.icon)) (entry.label) }
                    }
                    button { (icon(icons::LuSearch)) "Search everything" }
                }
            }
            p.palette-keys {
                span { kbd { "↑" } " " kbd { "↓" } " select" }
                span { kbd { "Enter" } " open" }
                span { kbd { "j" } " " kbd { "k" } " move between rows of a table" }
            }
        }
    }
}
