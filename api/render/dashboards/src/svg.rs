//! Draws the shapes of charts. Horizontal positions are percentages, so a chart fills any width without scaling its text.

use maud::{Markup, html};
use rust_decimal::Decimal;

use crate::figure::{Chart, Series, Slice, float, fraction};
use crate::format::NumberFormat;
use crate::links::Links;

/// The height of a line chart's plot, in pixels.
pub(crate) const PLOT_HEIGHT: f64 = 180.0;
/// With more points, a line has no markers.
const MARKERS_MAX: usize = 100;
const GRID_STEPS_MAX: i64 = 5;

pub(crate) fn percent(fraction: f64) -> String {
    format!("{:.2}%", fraction * 100.0)
}

/// Returns the class that gives the slice at `index` its color.
pub(crate) fn color(index: usize) -> String {
    format!("color-{index}")
}

pub(crate) fn donut(slices: &[Slice], total: &str, links: Links<'_>) -> Markup {
    let starts =
        slices.iter().scan(0.0, |sum, slice| Some(std::mem::replace(sum, *sum + slice.share * 100.0)));
    // Slices are separated by a gap, so that they differ by more than their color.
    let gap = if slices.iter().filter(|slice| slice.share > 0.0).count() > 1 { 0.4 } else { 0.0 };
    html! {
        svg.donut viewBox="0 0 180 180" role=(links.role()) aria-label={ "Pie chart, total " (total) } {
            @for (index, (slice, start)) in slices.iter().zip(starts).enumerate() {
                (links.shape(slice.source, html! { circle class=(color(index)) cx="90" cy="90" r="76" pathLength="100" transform="rotate(-90 90 90)"
                    stroke-dasharray=(format!("{:.3} 200", (slice.share * 100.0 - gap).max(slice.share * 50.0)))
                    stroke-dashoffset=(format!("{:.3}", -start)) {
                    title { (slice.label) ": " (slice.value) }
                } }))
            }
            (links.shape(None, html! { text.total.long[total.len() > 11] x="90" y="92" text-anchor="middle" { (total) } }))
            text x="90" y="110" text-anchor="middle" { "Total" }
        }
    }
}

pub(crate) fn swatch(index: usize) -> Markup {
    html! { svg.swatch viewBox="0 0 10 10" aria-hidden="true" { rect class=(color(index)) width="10" height="10" rx="2" {} } }
}

/// Draws the bar of one row, from zero to its value.
pub(crate) fn bar(series: &Series, row: usize, index: usize) -> Markup {
    let (low, high) = series.range();
    let place = |value| fraction(float(value), (float(low), float(high)));
    let value = series.values.get(row).copied().flatten().unwrap_or_default();
    let (zero, end) = (place(Decimal::ZERO), place(value));
    let width = if value.is_zero() { 0.0 } else { (end - zero).abs().max(0.005) };
    html! {
        svg.bar aria-hidden="true" {
            rect class=(color(index % 7)) x=(percent(zero.min(end))) width=(percent(width)) height="100%" rx="2" {}
        }
    }
}

/// Returns round values that enclose the series, and the step between them.
fn grid(series: &Series) -> Option<(Vec<Decimal>, Decimal)> {
    let (low, high) = series.range();
    let high = if high == low { Decimal::ONE } else { high };
    let are_whole = series.values.iter().flatten().all(|value| value.fract().is_zero());
    let smallest = if are_whole { Decimal::ONE } else { Decimal::new(1, 12) };
    let needed = high.checked_sub(low)? / Decimal::from(GRID_STEPS_MAX);
    let powers = std::iter::successors(Some(smallest), |power| power.checked_mul(Decimal::TEN));
    let mut steps =
        powers.flat_map(|power| [1_u8, 2, 5].map(|factor| power.checked_mul(factor.into()))).flatten();
    let step = steps.find(|step| *step >= needed)?;
    let first = low.checked_div(step)?.floor().checked_mul(step)?;
    let next = |value: &Decimal| if *value < high { value.checked_add(step) } else { None };
    Some((std::iter::successors(Some(first), next).collect(), step))
}

/// Returns the path through the points, and the path of the area below it. A NULL interrupts both.
fn paths(points: &[Option<(f64, f64)>], zero: f64) -> (String, String) {
    let (mut line, mut area) = (String::new(), String::new());
    for run in points.split(Option::is_none) {
        let run: Vec<(f64, f64)> = run.iter().flatten().map(|(x, y)| (x * 1_000.0, *y)).collect();
        let (Some((first, _)), Some((last, _))) = (run.first(), run.last()) else { continue };
        let through = run.iter().map(|(x, y)| format!("{x:.1} {y:.1}")).collect::<Vec<_>>().join("L");
        line += &format!("M{through}");
        area += &format!("M{first:.1} {zero:.1}L{through}L{last:.1} {zero:.1}Z");
    }
    (line, area)
}

/// Returns the rows whose labels stand below the plot: the first, the last, and one near the middle.
fn labelled_rows(chart: &Chart) -> Vec<(usize, &'static str)> {
    let last = chart.positions.len().saturating_sub(1);
    if last == 0 {
        return vec![(0, "middle")];
    }
    let middle = chart.positions.iter().position(|position| (0.48..=0.56).contains(position));
    [(0, "start"), (last, "end")].into_iter().chain(middle.map(|row| (row, "middle"))).collect()
}

/// The vertical axis of a plot.
pub(crate) struct Axis {
    ticks: Vec<Decimal>,
    format: NumberFormat,
}

impl Axis {
    pub(crate) fn of(series: &Series) -> Self {
        let (ticks, step) =
            grid(series).unwrap_or_else(|| (<[Decimal; 2]>::from(series.range()).into(), Decimal::ONE));
        Self { ticks, format: series.format.for_step(step) }
    }

    /// Returns the distance of a value from the top of the plot, in pixels.
    pub(crate) fn y(&self, value: Decimal) -> f64 {
        let ends = self.ticks.first().zip(self.ticks.last());
        let range = ends.map_or((0.0, 0.0), |(low, high)| (float(*low), float(*high)));
        PLOT_HEIGHT * (1.0 - fraction(float(value), range))
    }

    /// Draws the grid lines with their labels.
    pub(crate) fn markup(&self) -> Markup {
        html! {
            @for tick in &self.ticks {
                @let at = format!("{:.1}", self.y(*tick));
                line.grid.zero[tick.is_zero()] x2="100%" y1=(at) y2=(at) {}
                text x="-8" y=(at) dy="4" text-anchor="end" { (self.format.text(*tick)) }
            }
        }
    }
}

pub(crate) fn line(chart: &Chart, series: &Series, index: usize, links: Links<'_>) -> Markup {
    let axis = Axis::of(series);
    let y = |value: Decimal| axis.y(value);
    let points: Vec<Option<(f64, f64)>> =
        chart.positions.iter().zip(&series.values).map(|(x, value)| Some((*x, y((*value)?)))).collect();
    let (line, area) = paths(&points, y(Decimal::ZERO));
    let color = color(index % 7);
    html! {
        svg.plot height=(PLOT_HEIGHT + 26.0) role=(links.role()) aria-label={ "Line chart of " (series.name) " by " (chart.name) } {
            (axis.markup())
            svg viewBox={ "0 0 1000 " (PLOT_HEIGHT) } preserveAspectRatio="none" width="100%" height=(PLOT_HEIGHT) {
                path class={ "area " (color) } d=(area) {}
                path class={ "line " (color) } d=(line) {}
            }
            @for (row, (point, label)) in points.iter().zip(&chart.labels).enumerate() {
                @if let Some((x, y)) = point.filter(|_| points.len() <= MARKERS_MAX) {
                    (links.shape(chart.sources.get(row).copied(), html! { circle class={ "marker " (color) } cx=(percent(x)) cy=(format!("{y:.1}")) r="2.5" {
                        title { (label) ": " (series.text(row)) }
                    } }))
                }
            }
            @for (row, anchor) in labelled_rows(chart) {
                @if let Some((x, label)) = chart.positions.get(row).zip(chart.labels.get(row)) {
                    text.middle[anchor == "middle" && row > 0] x=(percent(*x)) y=(PLOT_HEIGHT + 20.0) text-anchor=(anchor) { (label) }
                }
            }
        }
    }
}
