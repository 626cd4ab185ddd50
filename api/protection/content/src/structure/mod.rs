//! The formats that give values a label. Each reader takes what it recognizes in a text and ignores the rest, so
//! fragments and mixtures of formats are read too.

pub(crate) mod cells;
pub(crate) mod codes;
mod columns;
pub(crate) mod json;
pub(crate) mod labels;
mod markup;
pub(crate) mod pairs;
mod rows;
mod skipping;
mod snapshot;
mod sql;
mod tables;
pub(crate) mod tokens;
mod tree;
mod wrappers;
