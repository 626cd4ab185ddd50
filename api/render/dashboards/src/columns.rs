//! A chart of costs over time, with one column for each day or month.

use maud::{Markup, html};
use rust_decimal::Decimal;

use crate::figure::Series;
use crate::format::{NumberFormat, decimal};
use crate::svg::{Axis, PLOT_HEIGHT, percent};

/// The share of its slot that a column fills.
const COLUMN_WIDTH: f64 = 0.7;
/// With fewer columns, the slots do not get wider.
const SLOTS_MIN: usize = 7;
const LABELS_MAX: usize = 8;

pub struct CostColumn {
    pub label: String,
    /// Exact decimal USD.
    pub usd: String,
    /// The amount as a tooltip shows it.
    pub text: String,
    /// Where the records behind it are.
    pub url: Option<String>,
}

/// Draws the chart, for a page that includes [`crate::STYLES`]. `name` describes it for screen readers.
pub fn cost_columns(name: &str, columns: &[CostColumn]) -> Markup {
    let values: Vec<Decimal> =
        columns.iter().map(|column| decimal(&column.usd).unwrap_or_default()).collect();
    let format = NumberFormat::of(true, values.iter().copied());
    let axis =
        Axis::of(&Series { name: String::new(), format, values: values.iter().copied().map(Some).collect() });
    let (slot, zero) = (1.0 / columns.len().max(SLOTS_MIN) as f64, axis.y(Decimal::ZERO));
    let label_step = columns.len().div_ceil(LABELS_MAX).max(1);
    html! {
        div.dashboard { figure.column-chart {
            svg.plot height=(PLOT_HEIGHT + 26.0) role="group" aria-label=(name) {
                (axis.markup())
                @for (index, (column, value)) in columns.iter().zip(&values).enumerate() {
                    @let (left, top) = (index as f64 * slot, axis.y(*value));
                    @let height = if value.is_zero() { 0.0 } else { (top - zero).abs().max(1.0) };
                    @if let Some(url) = &column.url {
                        a href=(url) tabindex="-1" aria-label={ (column.label) ": " (column.text) } {
                            title { (column.label) ": " (column.text) }
                            rect.slot x=(percent(left)) width=(percent(slot)) height=(PLOT_HEIGHT) {}
                            rect class="color-0" x=(percent(left + slot * (1.0 - COLUMN_WIDTH) / 2.0)) width=(percent(slot * COLUMN_WIDTH))
                                y=(format!("{:.1}", top.min(zero))) height=(format!("{height:.1}")) rx="2" {}
                        }
                    }
                    @if index.is_multiple_of(label_step) {
                        text.middle[!index.is_multiple_of(2 * label_step)] x=(percent(left + slot / 2.0)) y=(PLOT_HEIGHT + 20.0)
                            text-anchor="middle" { (column.label) }
                    }
                }
            }
        } }
    }
}
