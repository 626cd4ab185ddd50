//! A statement as a PDF on A4 pages, drawn by `only1mcp-documents`.

mod layout;

pub(crate) use layout::render;
