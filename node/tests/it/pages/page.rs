//! Parses a Markdown page as far as the checks need: code blocks, headings and tables.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

pub struct Page {
    /// The path within the repository.
    pub name: String,
    pub blocks: Vec<Block>,
    /// The lines outside of code blocks, with their numbers.
    pub prose: Vec<(usize, String)>,
}

/// A fenced code block.
pub struct Block {
    pub line: usize,
    /// The words after the opening fence: a language, and sometimes more.
    pub kind: String,
    pub text: String,
}

pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_path_buf()
}

/// The sorted paths, within the repository, of all files below `directory` whose names end in `ending`.
pub fn files(directory: &str, ending: &str) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(root().join(directory)).unwrap() {
        let entry = entry.unwrap();
        let name = format!("{directory}/{}", entry.file_name().into_string().unwrap());
        if entry.file_type().unwrap().is_dir() {
            found.extend(files(&name, ending));
        } else if name.ends_with(ending) {
            found.push(name);
        }
    }
    found.sort();
    found
}

impl Page {
    pub fn all() -> Vec<Self> {
        let names = ["api", "deploy/manual", "raft", "storage"].map(|directory| files(directory, ".md"));
        names.iter().flatten().map(String::as_str).chain(["README.md"]).map(Self::read).collect()
    }

    pub fn read(name: &str) -> Self {
        let text =
            std::fs::read_to_string(root().join(name)).unwrap_or_else(|error| panic!("{name}: {error}"));
        Self::parse(name, &text)
    }

    pub fn parse(name: &str, text: &str) -> Self {
        let mut page = Self { name: name.to_owned(), blocks: Vec::new(), prose: Vec::new() };
        let mut is_open = false;
        for (line, text) in (1..).zip(text.lines()) {
            match text.trim_start().strip_prefix("```") {
                Some(_) if is_open => is_open = false,
                Some(kind) => {
                    is_open = true;
                    page.blocks.push(Block { line, kind: kind.trim().to_owned(), text: String::new() });
                }
                None if is_open => page.blocks.last_mut().unwrap().text += &format!("{text}\n"),
                None => page.prose.push((line, text.to_owned())),
            }
        }
        assert!(!is_open, "{name}: a code block does not end");
        page
    }

    /// The anchors that GitHub generates from the page's headings.
    pub fn anchors(&self) -> BTreeSet<String> {
        let mut anchors = BTreeSet::new();
        for heading in self.prose.iter().filter(|(_, line)| line.starts_with('#')) {
            let text = heading.1.trim_start_matches('#').trim().to_lowercase();
            let kept = text.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
            let anchor: String = kept.map(|c| if c == ' ' { '-' } else { c }).collect();
            let again = (1..).map(|number| format!("{anchor}-{number}"));
            let free = std::iter::once(anchor.clone()).chain(again).find(|name| !anchors.contains(name));
            anchors.extend(free);
        }
        anchors
    }

    /// The texts in code font in the first column of all tables whose first header cell is `head`.
    pub fn entries(&self, head: &str) -> BTreeSet<String> {
        let tables = self.prose.split(|(_, line)| !line.starts_with('|'));
        let columns = tables.map(|rows| rows.iter().map(|(_, row)| row.split('|').nth(1).unwrap().trim()));
        let matching =
            columns.filter_map(|mut column| column.next()?.eq_ignore_ascii_case(head).then_some(column));
        matching.flatten().flat_map(code).collect()
    }
}

fn code(cell: &str) -> Vec<String> {
    cell.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

#[test]
fn page_is_parsed_into_anchors_tables_and_blocks() {
    let text = "# One `x`\n| code | why |\n|---|---|\n| `A`, `B` | `C` |\n\n| else |\n|---|\n| `D` |\n```yaml a b\nk: v\n```\n# One x\n";
    let page = Page::parse("p", text);
    assert_eq!(page.anchors(), ["one-x", "one-x-1"].map(str::to_owned).into());
    assert_eq!(page.entries("code"), ["A", "B"].map(str::to_owned).into());
    assert_eq!((page.blocks[0].kind.as_str(), page.blocks[0].text.as_str()), ("yaml a b", "k: v\n"));
}

#[test]
fn mermaid_diagrams_are_not_prose() {
    let page = Page::parse("p", "```mermaid\nflowchart LR\n  a[x](y) -->\n|call| b\n```\n");
    assert!(page.prose.is_empty());
    assert_eq!(page.blocks[0].kind, "mermaid");
}
