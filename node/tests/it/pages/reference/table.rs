//! Rewrites Markdown tables so that they list exactly the names that the code has.

use std::collections::BTreeSet;

/// Fills the cells of a new row until the code or an author supplies their text.
pub const UNDESCRIBED: &str = "(undescribed)";

/// Updates all tables whose first header cell is `head`.
///
/// Names that are not in `names` are removed. A new name gets a row after the one with the most similar name. `fill`
/// receives the first name of each row and the row's other cells, and overwrites the cells that come from the code.
pub fn update(
    text: &str,
    head: &str,
    names: &BTreeSet<String>,
    fill: impl Fn(&str, &mut [String]),
) -> String {
    let mut lines = parse(text, head);
    let mut missing = names.clone();
    lines.retain_mut(|line| {
        let Line::Row { names, .. } = line else { return true };
        names.retain(|name| missing.remove(name));
        !names.is_empty()
    });
    for name in missing {
        insert(&mut lines, name);
    }
    let render = |line| match line {
        Line::Text(text) => format!("{text}\n"),
        Line::Row { names, mut cells } => {
            fill(&names[0], &mut cells);
            let cell = |text: &String| if text.is_empty() { " |".to_owned() } else { format!(" {text} |") };
            format!("| `{}` |{}\n", names.join("`, `"), cells.iter().map(cell).collect::<String>())
        }
    };
    lines.into_iter().map(render).collect()
}

/// Escapes text from the code for use in a cell.
pub fn escape(text: &str) -> String {
    text.replace('|', "&#124;")
}

enum Line<'a> {
    Text(&'a str),
    Row { names: Vec<String>, cells: Vec<String> },
}

fn parse<'a>(text: &'a str, head: &str) -> Vec<Line<'a>> {
    let header = format!("| {head} |");
    let mut in_table = false;
    let classify = |line: &'a str| {
        in_table = line.starts_with(&header) || (in_table && line.starts_with('|'));
        if !in_table || !line.starts_with("| `") {
            return Line::Text(line);
        }
        let inner = line[1..].strip_suffix('|').unwrap_or_else(|| panic!("a row must end with `|`: {line}"));
        let mut cells = inner.split('|').map(|cell| cell.trim().to_owned());
        let names = cells.next().unwrap().split('`').skip(1).step_by(2).map(str::to_owned).collect();
        Line::Row { names, cells: cells.collect() }
    };
    text.lines().map(classify).collect()
}

fn insert(lines: &mut Vec<Line<'_>>, name: String) {
    let candidates = lines.iter().enumerate().filter_map(|(at, line)| {
        let Line::Row { names, cells } = line else { return None };
        let common_prefix = names[0].bytes().zip(name.bytes()).take_while(|(a, b)| a == b).count();
        Some((common_prefix, at, cells.len()))
    });
    let (_, at, width) = candidates.max().unwrap_or_else(|| panic!("the page has no table for `{name}`"));
    lines.insert(at + 1, Line::Row { names: vec![name], cells: vec![UNDESCRIBED.to_owned(); width] });
}

#[test]
fn rows_follow_the_code_and_keep_their_text() {
    let text = "| code | n | why |\n|---|---|---|\n| `A_1`, `OLD` | | kept |\n| `B` | 9 | |\n| `GONE` | | x |\n\n\
                | other |\n|---|\n| `GONE` |\n";
    let names = ["A_1", "A_22", "B"].map(str::to_owned).into();
    let fill = |name: &str, cells: &mut [String]| cells[0] = name.len().to_string();
    let expected = "| code | n | why |\n|---|---|---|\n| `A_1` | 3 | kept |\n| `A_22` | 4 | (undescribed) |\n\
                    | `B` | 1 | |\n\n| other |\n|---|\n| `GONE` |\n";
    assert_eq!(update(text, "code", &names, fill), expected);
    assert_eq!(update(expected, "code", &names, fill), expected);
}
