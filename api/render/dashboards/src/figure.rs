//! Decides what a widget shows: its values, labels and proportions, independently of the output format.

use only1mcp_domain::model::WidgetType;
use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive as _;

use crate::format::{Format, NULL, NumberFormat, cell, decimal, heading, timestamp};
use crate::view::{QueryResult, WidgetView};

/// The slices of a pie, each with a color of its own. Smaller values share the last.
const SLICES_MAX: usize = 8;
const BARS_MAX: usize = 25;
const TABLE_ROWS_MAX: usize = 200;

pub(crate) enum Figure {
    Failed(String),
    Empty,
    /// The name and value of each column.
    Metric(Vec<(String, String)>),
    Pie {
        slices: Vec<Slice>,
        total: String,
    },
    /// The chart, and the number of rows that it leaves out.
    Bars(Chart, u64),
    Lines(Chart),
    Table(Table),
}

pub(crate) struct Slice {
    pub(crate) label: String,
    pub(crate) value: String,
    /// From 0 to 1.
    pub(crate) share: f64,
    /// Its row in the result; `None` if it stands for several.
    pub(crate) source: Option<usize>,
}

pub(crate) struct Chart {
    /// The heading of the labels.
    pub(crate) name: String,
    pub(crate) labels: Vec<String>,
    /// The row of each label in the result.
    pub(crate) sources: Vec<usize>,
    /// Where each label is on a horizontal axis, from 0 to 1.
    pub(crate) positions: Vec<f64>,
    pub(crate) series: Vec<Series>,
}

/// One column of numbers. Each has its own scale, because columns can have different units.
pub(crate) struct Series {
    pub(crate) name: String,
    pub(crate) format: NumberFormat,
    pub(crate) values: Vec<Option<Decimal>>,
}

pub(crate) struct Table {
    /// The heading of each column, and whether it holds numbers.
    pub(crate) columns: Vec<(String, bool)>,
    pub(crate) rows: Vec<Vec<String>>,
    pub(crate) rows_hidden: u64,
}

pub(crate) fn float(value: Decimal) -> f64 {
    value.to_f64().unwrap_or_default()
}

/// Returns where `value` lies between `low` and `high`, from 0 to 1.
pub(crate) fn fraction(value: f64, (low, high): (f64, f64)) -> f64 {
    if high > low { (value - low) / (high - low) } else { 0.0 }
}

impl Series {
    /// Returns the lowest and highest value. The range includes zero, so that lengths are comparable.
    pub(crate) fn range(&self) -> (Decimal, Decimal) {
        let values = self.values.iter().flatten();
        values.fold((Decimal::ZERO, Decimal::ZERO), |(low, high), value| (low.min(*value), high.max(*value)))
    }

    pub(crate) fn text(&self, row: usize) -> String {
        self.values
            .get(row)
            .copied()
            .flatten()
            .map_or_else(|| NULL.to_owned(), |value| self.format.text(value))
    }
}

impl Figure {
    pub(crate) fn of(widget: &WidgetView) -> Self {
        match &widget.result {
            Err(error) => Self::Failed(error.clone()),
            // A sum over no rows is one NULL.
            Ok(result) if result.rows.iter().flatten().all(Option::is_none) => Self::Empty,
            Ok(result) => Self::of_rows(widget.kind, result).unwrap_or_else(Self::Failed),
        }
    }

    fn of_rows(kind: WidgetType, result: &QueryResult) -> Result<Self, String> {
        let rows = result.rows.len() as u64 + result.rows_dropped;
        if result.rows_dropped > 0 && matches!(kind, WidgetType::PieChart | WidgetType::LineChart) {
            return Err(format!(
                "The query returns {rows} rows, too many for this chart. Group them more coarsely."
            ));
        }
        Ok(match kind {
            WidgetType::Table => Self::Table(Table::of(result)),
            WidgetType::Metric if rows > 1 => {
                return Err(format!("A metric needs one row, but the query returns {rows}."));
            }
            WidgetType::Metric => {
                let Table { columns, rows, .. } = Table::of(result);
                Self::Metric(
                    columns.into_iter().map(|(name, _)| name).zip(rows.into_iter().flatten()).collect(),
                )
            }
            WidgetType::LineChart => Self::Lines(Chart::of(result, usize::MAX, true)?),
            WidgetType::PieChart => match pie(&Chart::of(result, usize::MAX, false)?) {
                Some(pie) => pie,
                None => return Self::of_rows(WidgetType::BarChart, result),
            },
            WidgetType::BarChart => {
                Self::Bars(Chart::of(result, BARS_MAX, false)?, rows.saturating_sub(BARS_MAX as u64))
            }
        })
    }
}

/// Returns `None` for values that are not parts of a whole: negative ones, such as refunds, or only zeros.
fn pie(chart: &Chart) -> Option<Figure> {
    let series = chart.series.first()?;
    type Part = (String, Decimal, Option<usize>);
    let rows = chart.labels.iter().zip(&series.values).zip(&chart.sources);
    let mut parts: Vec<Part> = rows
        .map(|((label, value), source)| (label.clone(), value.unwrap_or_default(), Some(*source)))
        .collect();
    let sum = |parts: &[Part]| parts.iter().try_fold(Decimal::ZERO, |sum, part| sum.checked_add(part.1));
    let total = sum(&parts).filter(|total| !total.is_zero() && series.range().0.is_zero())?;
    parts.sort_by_key(|(_, value, _)| std::cmp::Reverse(*value));
    if parts.len() > SLICES_MAX {
        let rest = parts.split_off(SLICES_MAX - 1);
        parts.push((format!("{} others", rest.len()), sum(&rest)?, None));
    }
    let slices = parts.into_iter().map(|(label, value, source)| Slice {
        label,
        source,
        value: series.format.text(value),
        share: float(value) / float(total),
    });
    Some(Figure::Pie { slices: slices.collect(), total: series.format.text(total) })
}

fn formats(result: &QueryResult) -> Vec<Format> {
    result.columns.iter().enumerate().map(|(index, column)| Format::of(column, index, &result.rows)).collect()
}

impl Chart {
    /// With `by_time`, rows whose labels are times are sorted and spaced by them.
    fn of(result: &QueryResult, rows_max: usize, by_time: bool) -> Result<Self, String> {
        let formats = formats(result);
        let label_format = formats.first().copied().unwrap_or(Format::Text);
        let mut rows: Vec<_> = (0_i64..).zip(result.rows.iter().take(rows_max).enumerate()).collect();
        let times = rows.iter().map(|(_, row)| Some((timestamp(cell(row.1, 0)?)?.as_second(), *row)));
        let times: Option<Vec<_>> = times.collect();
        if let Some(times) = times.filter(|_| by_time && matches!(label_format, Format::Time(_))) {
            rows = times;
            rows.sort_by_key(|(time, _)| *time);
        }
        let numbers = result.columns.iter().zip(&formats).enumerate().skip(1);
        let series = numbers.filter_map(|(index, (column, format))| {
            let Format::Number(format) = *format else { return None };
            let values = rows.iter().map(|(_, (_, row))| cell(row, index).and_then(decimal)).collect();
            Some(Series { name: heading(&column.name), format, values })
        });
        let series: Vec<Series> = series.collect();
        if series.is_empty() {
            return Err(
                "A chart needs a column of labels, followed by at least one column of numbers.".to_owned()
            );
        }
        let ends =
            rows.first().zip(rows.last()).map_or((0.0, 0.0), |(first, last)| (first.0 as f64, last.0 as f64));
        let position = |place: i64| if ends.1 > ends.0 { fraction(place as f64, ends) } else { 0.5 };
        let label = |value: Option<&str>| match value {
            None | Some("") => "(none)".to_owned(),
            value => label_format.text(value),
        };
        Ok(Self {
            name: result.columns.first().map(|column| heading(&column.name)).unwrap_or_default(),
            labels: rows.iter().map(|(_, (_, row))| label(cell(row, 0))).collect(),
            sources: rows.iter().map(|(_, (source, _))| *source).collect(),
            positions: rows.iter().map(|(place, _)| position(*place)).collect(),
            series,
        })
    }
}

impl Table {
    pub(crate) fn of(result: &QueryResult) -> Self {
        let formats = formats(result);
        let columns = result.columns.iter().zip(&formats);
        let rows = result.rows.iter().take(TABLE_ROWS_MAX).map(|row| {
            formats.iter().enumerate().map(|(index, format)| format.text(cell(row, index))).collect()
        });
        Self {
            columns: columns
                .map(|(column, format)| (heading(&column.name), matches!(format, Format::Number(_))))
                .collect(),
            rows: rows.collect(),
            rows_hidden: result.rows.len().saturating_sub(TABLE_ROWS_MAX) as u64 + result.rows_dropped,
        }
    }
}

/// Returns the note below a figure that leaves out rows.
pub(crate) fn hidden_note(rows: u64) -> Option<String> {
    match rows {
        0 => None,
        1 => Some("1 more row is not shown.".to_owned()),
        _ => Some(format!("{rows} more rows are not shown.")),
    }
}

impl Slice {
    pub(crate) fn percent(&self) -> String {
        if self.share > 0.0 && self.share < 0.000_5 {
            "<0.1%".to_owned()
        } else {
            format!("{:.1}%", self.share * 100.0)
        }
    }
}
