//! Renders a dashboard as text. Control characters in values are escaped, so they cannot control the terminal.

use comfy_table::{CellAlignment, presets};
use only1mcp_text::visible;

use crate::figure::{Chart, Figure, Series, Table, float, fraction, hidden_note};
use crate::view::DashboardView;

const BAR_WIDTH: u16 = 20;
/// The columns of a sparkline.
const LINE_WIDTH: usize = 60;
const LEVELS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
const CELL_CHARS_MAX: usize = 60;

impl DashboardView {
    pub fn text(&self) -> String {
        let mut out = format!("{}\n{}\n", visible(&self.title), visible(&self.context().join(", ")));
        for widget in &self.widgets {
            out += &format!("\n{}\n", visible(&widget.title));
            for line in lines(Figure::of(widget)) {
                out += &format!("  {}\n", line.trim_end());
            }
        }
        out
    }

    /// Returns the metrics and the failures, one per line, for a message that accompanies the page.
    pub fn summary(&self) -> String {
        let lines = self.widgets.iter().filter_map(|widget| {
            let value = match Figure::of(widget) {
                Figure::Metric(values) => {
                    values.into_iter().map(|(_, value)| value).collect::<Vec<_>>().join(", ")
                }
                Figure::Failed(_) => "could not be loaded".to_owned(),
                _ => return None,
            };
            Some(visible(&format!("{}: {}", widget.title, shortened(&value))) + "\n")
        });
        lines.collect()
    }
}

fn lines(figure: Figure) -> Vec<String> {
    match figure {
        Figure::Failed(error) => vec![format!("error: {}", visible(&error))],
        Figure::Empty => vec!["No data".to_owned()],
        Figure::Metric(values) => {
            aligned(&[false, true], values.into_iter().map(|(name, value)| vec![name, value]))
        }
        Figure::Pie { slices, total } => {
            let rows = slices
                .iter()
                .map(|one| vec![one.label.clone(), one.value.clone(), one.percent(), bar(one.share)]);
            aligned(&[false, true, true, false], rows.chain([vec!["Total".to_owned(), total]]))
        }
        Figure::Bars(chart, hidden) => bars(&chart).into_iter().chain(hidden_note(hidden)).collect(),
        Figure::Lines(chart) => chart.series.iter().flat_map(|series| sparkline(&chart, series)).collect(),
        Figure::Table(Table { columns, rows, rows_hidden }) => {
            let (headings, is_number): (Vec<String>, Vec<bool>) = columns.into_iter().unzip();
            let headings = headings.iter().map(|name| name.to_uppercase()).collect();
            aligned(&is_number, std::iter::once(headings).chain(rows))
                .into_iter()
                .chain(hidden_note(rows_hidden))
                .collect()
        }
    }
}

fn shortened(value: &str) -> String {
    let mut chars = value.chars();
    let start: String = chars.by_ref().take(CELL_CHARS_MAX).collect();
    if chars.next().is_some() { start + "…" } else { start }
}

fn aligned(is_number: &[bool], rows: impl Iterator<Item = Vec<String>>) -> Vec<String> {
    let mut table = comfy_table::Table::new();
    table.load_style(presets::NOTHING).force_no_tty();
    for row in rows {
        table.add_row(row.iter().map(|value| visible(&shortened(value))));
    }
    for (column, is_number) in table.column_iter_mut().zip(is_number) {
        column.set_padding((0, 2));
        column.set_cell_alignment(if *is_number { CellAlignment::Right } else { CellAlignment::Left });
    }
    table.lines().collect()
}

/// Any share above zero fills at least one place.
fn bar(share: f64) -> String {
    (0..BAR_WIDTH)
        .take_while(|place| f64::from(*place) < share * f64::from(BAR_WIDTH) - 1e-9)
        .map(|_| '█')
        .collect()
}

fn bars(chart: &Chart) -> Vec<String> {
    let (mut headings, mut is_number) = (vec![chart.name.to_uppercase()], vec![false]);
    for series in &chart.series {
        headings.extend([series.name.to_uppercase(), String::new()]);
        is_number.extend([true, false]);
    }
    let rows = chart.labels.iter().enumerate().map(|(row, label)| {
        let cells = chart.series.iter().flat_map(|series| {
            let (low, high) = series.range();
            let value = float(series.values.get(row).copied().flatten().unwrap_or_default());
            let bar = bar(fraction(value.abs(), (0.0, float(high.max(-low)))));
            [series.text(row), if value < 0.0 { bar.replace('█', "░") } else { bar }]
        });
        std::iter::once(label.clone()).chain(cells).collect()
    });
    aligned(&is_number, std::iter::once(headings).chain(rows))
}

/// Returns the line, its first and last label, and its extremes. A column that covers several rows shows their highest
/// value, so that no spike disappears.
fn sparkline(chart: &Chart, series: &Series) -> Vec<String> {
    let (low, high) = series.range();
    let level = |value| {
        let height = fraction(float(value), (float(low), float(high))) * 7.0;
        (0_u8..)
            .zip(LEVELS)
            .find(|(level, _)| height < f64::from(*level) + 0.5)
            .map_or('█', |(_, block)| block)
    };
    let columns = series.values.chunks(series.values.len().div_ceil(LINE_WIDTH).max(1));
    let line: String =
        columns.map(|values| values.iter().flatten().max().copied().map_or(' ', level)).collect();
    let label = |row: usize| chart.labels.get(row).cloned().unwrap_or_default();
    let last = chart.labels.len().saturating_sub(1);
    let known = || series.values.iter().enumerate().filter_map(|(row, value)| Some(((*value)?, row)));
    let extremes = [("lowest", known().min()), ("highest", known().max()), ("latest", known().next_back())];
    let extremes = extremes.into_iter().filter_map(|(name, found)| {
        found.map(|(_, row)| vec![name.to_owned(), series.text(row), label(row)])
    });
    let heading = visible(&format!("{}, {} to {}", series.name, label(0), label(last)));
    [heading, line].into_iter().chain(aligned(&[false, true, false], extremes)).collect()
}
