//! A statement as a PDF on A4 pages. `layout.rs` places its parts, `pages.rs` draws text and rules, and `font.rs` shapes
//! text and embeds the glyphs.

mod font;
mod layout;
mod pages;

pub(crate) use layout::render;
