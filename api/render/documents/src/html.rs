//! A document as one HTML page.

use crate::document::{Document, Part, Table};
use crate::text::escape;

const HEAD: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
  body { font: 10pt/1.4 system-ui, sans-serif; color: #1a1a1a; background: #fff; max-width: 200mm; margin: 12mm auto; padding: 0 4mm; }
  body { overflow-wrap: break-word; }
  h1 { font-size: 18pt; margin: 0; }
  h2 { font-size: 13pt; margin: 9mm 0 2mm; break-after: avoid; }
  h3 { font-size: 10.5pt; margin: 5mm 0 1mm; break-after: avoid; }
  dl { display: grid; grid-template-columns: 42mm minmax(0, 1fr); gap: 1mm 6mm; }
  dd { margin: 0; }
  dt, small, .subtitle { color: #595959; }
  .table { overflow-x: auto; }
  table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums; }
  tr { break-inside: avoid; }
  th, td { padding: 1.4mm 4mm 1.4mm 0; text-align: left; vertical-align: top; border-bottom: 1px solid #ddd; max-width: 90mm; }
  th { font-size: 9pt; border-color: #1a1a1a; }
  .number { text-align: right; white-space: nowrap; }
</style>
"#;

pub(crate) fn render(document: &Document) -> String {
    let mut page = HEAD.to_owned();
    element(&mut page, "<title>", &document.title.replace('\n', " "), "</title>\n");
    element(&mut page, "<h1>", &document.title, "</h1>\n");
    element(&mut page, "<p class=\"subtitle\">", &document.subtitle, "</p>\n");
    for part in &document.parts {
        match part {
            Part::Heading(text) => element(&mut page, "<h2>", text, "</h2>\n"),
            Part::Subheading(text) => element(&mut page, "<h3>", text, "</h3>\n"),
            Part::Paragraph(text) => element(&mut page, "<p>", text, "</p>\n"),
            Part::Note(text) => element(&mut page, "<p><small>", text, "</small></p>\n"),
            Part::Facts(facts) => {
                page.push_str("<dl>\n");
                for (label, value) in facts {
                    element(&mut page, "<dt>", label, "</dt>");
                    element(&mut page, "<dd>", value, "</dd>\n");
                }
                page.push_str("</dl>\n");
            }
            Part::List(items) => {
                page.push_str("<ul>\n");
                for item in items {
                    element(&mut page, "<li>", item, "</li>\n");
                }
                page.push_str("</ul>\n");
            }
            Part::Table(content) => table(&mut page, content),
        }
    }
    page
}

fn element(page: &mut String, open: &str, text: &str, close: &str) {
    page.push_str(open);
    escape(text, page);
    page.push_str(close);
}

fn table(page: &mut String, table: &Table) {
    let numeric = table.numeric_columns();
    let row = |page: &mut String, tag: &str, cells: &[String]| {
        page.push_str("<tr>");
        for (cell, is_numeric) in cells.iter().zip(&numeric) {
            let class = if *is_numeric { " class=\"number\"" } else { "" };
            element(page, &format!("<{tag}{class}>"), cell, &format!("</{tag}>"));
        }
        page.push_str("</tr>\n");
    };
    page.push_str("<div class=\"table\"><table>\n<thead>");
    row(page, "th", &table.headings);
    page.push_str("</thead>\n");
    for cells in &table.rows {
        row(page, "td", cells);
    }
    page.push_str("</table></div>\n");
}
