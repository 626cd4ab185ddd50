//! PDF on A4 pages. `layout.rs` arranges a document, `flow.rs` places blocks of text, `pages.rs` draws text and rules, and
//! `font.rs` shapes text and embeds the glyphs.

mod flow;
pub(crate) mod font;
pub(crate) mod layout;
mod pages;

pub use flow::{
    BODY, Block, COLUMN_HEADING, Cell, Column, FULL, Flow, GAP, HEADING, LABEL, LARGE, LEFT, LIGHT_RULE,
    PADDING, RIGHT, SMALL, STRONG, cell,
};
pub use pages::{Anchor, Pages, Style};
