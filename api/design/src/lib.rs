//! The design system of the console and the login pages: tokens, styles, and components as `maud` markup.
//!
//! Components escape all text and use no `style` attribute or inline script, so they work under a strict content security
//! policy. This crate does no I/O and knows nothing of the product's records. Start at `tokens.css`, then `components.rs`.

mod accent;
mod components;
mod diff;
mod field;
pub mod format;
mod table;

pub use accent::accent_styles;
pub use components::{
    Card, Empty, Icon, Stat, Tone, badge, callout, code_block, copyable, dialog, facts, icon, meter, stats,
    tabs,
};
pub use diff::diff;
pub use field::Field;
pub use icondata_lu as icons;
pub use table::Table;

/// The tokens, and the styles of HTML elements and of this crate's components.
pub const STYLES: &str = concat!(include_str!("tokens.css"), include_str!("components.css"));
