//! Renders a dashboard as HTML. `maud` escapes every value.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use only1mcp_domain::model::WidgetType;

use crate::figure::{Chart, Figure, Slice, Table, hidden_note};
use crate::links::Links;
use crate::svg;
use crate::view::{DashboardView, Row, WidgetView};

/// The style sheet of [`DashboardView::markup`]. All its rules are scoped to the class `dashboard`.
pub const STYLES: &str = include_str!("dashboard.css");
const PAGE_STYLES: &str = ":root{color-scheme:light dark}body{margin:0}.dashboard{min-height:100vh}";
/// The rows of a table that surely fit without scrolling.
const ROWS_IN_VIEW: usize = 12;

impl DashboardView {
    /// Returns a complete page that needs no other file.
    pub fn page(&self) -> String {
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'";
                    title { (self.title) }
                    style { (PreEscaped(STYLES)) (PreEscaped(PAGE_STYLES)) }
                }
                body { main { (self.markup()) } }
            }
        };
        page.into_string()
    }

    /// Returns the title and the widgets, for a page that includes [`STYLES`].
    pub fn markup(&self) -> Markup {
        html! {
            div.dashboard {
                header {
                    h1 { (self.title) }
                    p.context { @for part in self.context() { span { (part) } } }
                }
                div.widgets { @for widget in &self.widgets { (widget.markup()) } }
            }
        }
    }
}

impl WidgetView {
    pub fn markup(&self) -> Markup {
        self.frame(&self.figure(Links::default()))
    }

    /// Returns the widget's card with its title around `content`.
    pub fn frame(&self, content: &Markup) -> Markup {
        let size = match self.kind {
            WidgetType::Metric => "small",
            WidgetType::PieChart | WidgetType::BarChart => "medium",
            WidgetType::LineChart | WidgetType::Table => "large",
        };
        html! { section class={ "widget " (size) } { h2 { (self.title) } (content) } }
    }

    /// Returns the content of [`WidgetView::frame`], in which each value is a link. `url_of` gets the value's row, or
    /// `None` for a sum of several rows.
    pub fn linked_figure(&self, url_of: &dyn Fn(Option<&Row>) -> String) -> Markup {
        let rows = self.result.as_ref().map(|result| result.rows.as_slice()).unwrap_or_default();
        self.figure(Links(Some(&|source: Option<usize>| url_of(source.and_then(|row| rows.get(row))))))
    }

    fn figure(&self, links: Links<'_>) -> Markup {
        html! {
            @match Figure::of(self) {
                Figure::Failed(error) => div.failed { strong { "This widget could not be loaded" } p { (error) } },
                Figure::Empty => p.empty { "No data" },
                Figure::Metric(values) => (metric(&values, links)),
                Figure::Pie { slices, total } => (pie(&slices, &total, links)),
                Figure::Bars(chart, hidden) => { (bars(&chart, links)) (note(hidden)) },
                Figure::Lines(chart) => (lines(&chart, links)),
                Figure::Table(rows) => (table(&rows, &self.title, links, &[])),
            }
        }
    }
}

fn note(rows_hidden: u64) -> Markup {
    html! { @if let Some(note) = hidden_note(rows_hidden) { p.note { (note) } } }
}

fn metric(values: &[(String, String)], links: Links<'_>) -> Markup {
    html! { dl.metric { @for (name, value) in values { div { dt { (name) } dd { (links.text(Some(0), value)) } } } } }
}

fn pie(slices: &[Slice], total: &str, links: Links<'_>) -> Markup {
    html! {
        div.pie {
            (svg::donut(slices, total, links))
            table.legend {
                @for (index, slice) in slices.iter().enumerate() {
                    tr {
                        th scope="row" { (svg::swatch(index)) (links.text(slice.source, &slice.label)) }
                        td.number { (slice.value) }
                        td.number.muted { (slice.percent()) }
                    }
                }
            }
        }
    }
}

fn bars(chart: &Chart, links: Links<'_>) -> Markup {
    html! {
        table.bars {
            thead { tr { th { (chart.name) } @for series in &chart.series { th.number { (series.name) } td {} } } }
            tbody {
                @for (row, label) in chart.labels.iter().enumerate() {
                    @let source = chart.sources.get(row).copied();
                    tr {
                        th scope="row" { (links.text(source, label)) }
                        @for (index, series) in chart.series.iter().enumerate() {
                            td.number { (series.text(row)) }
                            td.track { (links.shape(source, svg::bar(series, row, index))) }
                        }
                    }
                }
            }
        }
    }
}

fn lines(chart: &Chart, links: Links<'_>) -> Markup {
    let names = std::iter::once((chart.name.clone(), false))
        .chain(chart.series.iter().map(|one| (one.name.clone(), true)));
    let rows = chart.labels.iter().enumerate().map(|(row, label)| {
        std::iter::once(label.clone()).chain(chart.series.iter().map(|series| series.text(row))).collect()
    });
    let values = Table { columns: names.collect(), rows: rows.collect(), rows_hidden: 0 };
    html! {
        @for (index, series) in chart.series.iter().enumerate() {
            figure { figcaption { (series.name) } (svg::line(chart, series, index, links)) }
        }
        details { summary { "Show values" } (table(&values, &chart.name, links, &chart.sources)) }
    }
}

/// `sources` has the position of each row in the result, unless that is its position in the table.
fn table(table: &Table, name: &str, links: Links<'_>, sources: &[usize]) -> Markup {
    html! {
        // It can be scrolled, so it must be reachable by keyboard.
        div.scroll tabindex="0" role="group" aria-label=(name) {
            table.rows {
                thead { tr { @for (name, is_number) in &table.columns { th.number[*is_number] { (name) } } } }
                tbody {
                    @for (position, row) in table.rows.iter().enumerate() {
                        @let source = sources.get(position).copied().unwrap_or(position);
                        tr {
                            @for (column, (value, (_, is_number))) in row.iter().zip(&table.columns).enumerate() {
                                td.number[*is_number] { @if column == 0 { (links.text(Some(source), value)) } @else { (value) } }
                            }
                        }
                    }
                }
            }
        }
        // Many systems hide scroll bars, so the table could seem to end at the edge.
        @if table.rows.len() > ROWS_IN_VIEW && table.rows_hidden == 0 { p.note { (table.rows.len()) " rows" } }
        (note(table.rows_hidden))
    }
}
