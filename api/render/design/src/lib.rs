//! The design system of the console and the login pages: tokens, styles, and components as `maud` markup.
//!
//! Components escape all text and use no `style` attribute or inline script, so they work under a strict content security
//! policy. This crate does no I/O and knows nothing of the product's records. Start at `tokens.css`, then `components.rs`.

mod accent;
mod components;
mod diff;
mod field;
pub mod format;
mod sort;
mod standalone;
mod table;
pub mod zone;

pub use accent::accent_styles;
pub use components::{
    Card, Empty, Icon, Stat, Tone, badge, callout, code_block, copyable, dialog, facts, icon, meter, stats,
    tabs,
};
pub use diff::diff;
pub use field::Field;
pub use icondata_lu as icons;
pub use sort::sort_value;
pub use standalone::{Standalone, divider, initial, logo};
pub use table::{Heading, SELECTED_FIELD, Selection, Table, TableView};

/// The tokens, and the styles of HTML elements and of this crate's components.
pub const STYLES: &str = concat!(
    include_str!("tokens.css"),
    include_str!("components.css"),
    include_str!("table.css"),
    include_str!("standalone.css")
);

/// Set by the console's theme switch. Without it, the theme follows the operating system.
pub const THEME_COOKIE: &str = "only1mcp-theme";

/// Returns the root element's `data-theme` for a value of [`THEME_COOKIE`].
pub fn theme(cookie: &str) -> Option<&'static str> {
    ["light", "dark"].into_iter().find(|theme| *theme == cookie)
}
