//! A chart of whole numbers over time, as columns of stacked parts.

use maud::{Markup, html};
use rust_decimal::Decimal;

use crate::figure::Series;
use crate::format::NumberFormat;
use crate::svg::{Axis, PLOT_HEIGHT, color, percent, swatch};

/// The share of its slot that a column fills.
const COLUMN_WIDTH: f64 = 0.7;
/// A part that is not zero stays visible. Units: pixels.
const PART_HEIGHT_MIN: f64 = 1.0;

/// One column.
pub struct Stack {
    /// What stands below it on the axis.
    pub label: Option<String>,
    /// Its time and values, for a tooltip and for screen readers.
    pub text: String,
    /// From the bottom up.
    pub parts: Vec<u64>,
    /// Where the rows behind it are.
    pub url: Option<String>,
}

/// Draws the chart, for a page that includes [`crate::STYLES`]. `legend` has the name of each part, and its color from 0
/// to 7.
pub fn stacked_columns(name: &str, legend: &[(&str, usize)], stacks: &[Stack]) -> Markup {
    let values = stacks
        .iter()
        .map(|stack| Some(stack.parts.iter().copied().map(Decimal::from).sum::<Decimal>()))
        .collect();
    let axis = Axis::of(&Series { name: String::new(), format: NumberFormat::of(false, []), values });
    let slot = 1.0 / stacks.len().max(1) as f64;
    let labels = stacks.iter().enumerate().filter_map(|(index, stack)| Some((index, stack.label.as_ref()?)));
    html! {
        div.dashboard {
            figure.column-chart {
                svg.plot height=(PLOT_HEIGHT + 26.0) role="group" aria-label=(name) {
                    (axis.markup())
                    @for (index, stack) in stacks.iter().enumerate() {
                        @let shapes = column(stack, legend, &axis, index as f64 * slot, slot);
                        @if let Some(url) = &stack.url { a href=(url) tabindex="-1" aria-label=(stack.text) { (shapes) } }
                        @else { g role="img" aria-label=(stack.text) { (shapes) } }
                    }
                    @for (number, (index, label)) in labels.enumerate() {
                        text.middle[!number.is_multiple_of(2)] x=(percent((index as f64 + 0.5) * slot)) y=(PLOT_HEIGHT + 20.0) text-anchor="middle" { (label) }
                    }
                }
            }
            p.chart-legend { @for (part, index) in legend { span { (swatch(*index)) (part) } } }
        }
    }
}

fn column(stack: &Stack, legend: &[(&str, usize)], axis: &Axis, left: f64, slot: f64) -> Markup {
    let zero = axis.y(Decimal::ZERO);
    let parts = stack.parts.iter().zip(legend).filter(|(value, _)| **value > 0);
    let rectangles = parts.scan(zero, |top, (value, (_, index))| {
        let height = (zero - axis.y((*value).into())).max(PART_HEIGHT_MIN);
        *top -= height;
        Some((*top, height, color(*index)))
    });
    html! {
        title { (stack.text) }
        rect.slot x=(percent(left)) width=(percent(slot)) height=(PLOT_HEIGHT) {}
        @for (top, height, class) in rectangles {
            rect class=(class) x=(percent(left + slot * (1.0 - COLUMN_WIDTH) / 2.0)) width=(percent(slot * COLUMN_WIDTH))
                y=(format!("{top:.1}")) height=(format!("{height:.1}")) {}
        }
    }
}
