//! Reads the commands of a procedure from the manual.

use crate::pages::commands::{calls, commands};
use crate::pages::page::Page;

/// Returns the first shell line under a heading that contains `words`, or else the first such text in code font.
/// `page` is relative to the manual.
pub fn shell_line(page: &str, heading: &str, words: &str) -> String {
    let page = Page::read(&format!("deploy/manual/{page}"));
    let mut headings = page.prose.iter().filter(|(_, text)| text.starts_with('#'));
    let start = headings.find(|(_, text)| text.trim_start_matches('#').trim() == heading);
    let start = start.unwrap_or_else(|| panic!("{} has no heading {heading:?}", page.name)).0;
    let section = start..headings.next().map_or(usize::MAX, |(line, _)| *line);
    let blocks = page.blocks.iter().filter(|block| block.kind == "console" && section.contains(&block.line));
    let prose = page.prose.iter().filter(|(line, _)| section.contains(line));
    let inline = prose.flat_map(|(_, text)| text.split('`').skip(1).step_by(2)).map(str::to_owned);
    let found =
        blocks.flat_map(commands).map(|(_, line)| line).chain(inline).find(|line| line.contains(words));
    found.unwrap_or_else(|| panic!("{}, {heading}: no command with {words:?}", page.name))
}

/// Returns the arguments with which that line calls `only1mcp`.
pub fn documented(page: &str, heading: &str, words: &str) -> Vec<String> {
    calls(&shell_line(page, heading, words)).remove(0).split_off(1)
}
