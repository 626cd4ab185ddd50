//! Renders dashboards from the results of their queries: as HTML with inline SVG, and as text for a terminal.
//!
//! This crate runs no query and does no I/O. Its HTML has no script, no `style` attribute and no external reference, so
//! it works as a mail attachment and under a strict content security policy. Values stay decimal; floats only position
//! shapes. Start at `view.rs`, then `figure.rs`, which decides what both outputs show. `source.rs` finds the cost
//! records behind a figure.

mod built_in;
mod columns;
mod figure;
mod format;
mod html;
mod links;
mod source;
mod sql;
mod stacked;
mod svg;
mod text;
mod view;

pub use built_in::{built_in, with_built_in};
pub use columns::{CostColumn, cost_columns};
pub use format::{MoneyColumn, heading, money_text};
pub use html::STYLES;
pub use source::{CostRows, CostSource};
pub use sql::{parameter_names, table_names};
pub use stacked::{Stack, stacked_columns};
pub use view::{Column, DashboardView, QueryResult, Row, WidgetView, parameters};
