//! The figures of each size, and the table that compares them. Goals are printed and not judged.

use only1mcp_test_support::table::Table;

struct Figure {
    name: String,
    goal: &'static str,
    /// A step that the product refuses has no figure, and does not end the run.
    value: Result<f64, String>,
}

/// The figures of one size. Every size has the same ones, in the same order.
#[derive(Default)]
pub struct Figures(Vec<Figure>);

impl Figures {
    pub fn add(&mut self, name: &str, goal: &'static str, value: Result<f64, String>) {
        eprintln!("{name}: {}", value.as_ref().map_or_else(String::clone, |value| number(*value)));
        self.0.push(Figure { name: name.to_owned(), goal, value });
    }

    pub fn values(&self) -> impl Iterator<Item = (&str, &Result<f64, String>)> {
        self.0.iter().map(|figure| (figure.name.as_str(), &figure.value))
    }
}

fn number(value: f64) -> String {
    format!("{value:.*}", if value < 100.0 && value.fract() != 0.0 { 2 } else { 0 })
}

/// Prints one column for each size, and the ratio of the largest to the smallest.
pub fn print(sizes: &[Figures]) {
    let columns: Vec<String> = (1..=sizes.len()).map(|size| format!("size {size}")).collect();
    let mut head = vec![""];
    head.extend(columns.iter().map(String::as_str).chain(["ratio", "goal at ten times the history"]));
    let mut table = Table::new(&head);
    for (row, first) in sizes[0].0.iter().enumerate() {
        let values: Vec<Option<f64>> = sizes.iter().map(|size| size.0[row].value.clone().ok()).collect();
        let ratio = values[0].zip(values[values.len() - 1]).filter(|(first, _)| *first > 0.0);
        let mut cells = vec![first.name.clone()];
        cells.extend(values.iter().map(|value| value.map_or("failed".to_owned(), number)));
        cells.push(ratio.map_or(String::new(), |(first, last)| format!("{:.2}", last / first)));
        cells.push(first.goal.to_owned());
        table.row(cells);
    }
    table.print();
    for (column, size) in columns.iter().zip(sizes) {
        let mut failures: Vec<_> = size.values().filter_map(|(_, value)| value.as_ref().err()).collect();
        failures.dedup();
        failures.iter().for_each(|failure| println!("\n{column}: {failure}"));
    }
}
