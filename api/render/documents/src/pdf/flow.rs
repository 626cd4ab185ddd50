//! Places text from top to bottom, and begins a new page where one is full.

use super::font::RenderError;
use super::pages::{Anchor, HEIGHT, Pages, Style, WIDTH};

pub const LEFT: f32 = 52.0;
pub const RIGHT: f32 = WIDTH - LEFT;
const TOP: f32 = 52.0;
const BOTTOM: f32 = HEIGHT - 64.0;
/// Above and below the text of a table's row.
pub const PADDING: f32 = 3.5;
pub const GAP: f32 = 20.0;

pub const BODY: Style = Style { size: 8.5, is_bold: false, gray: 0.1 };
pub const STRONG: Style = Style { is_bold: true, ..BODY };
pub const LABEL: Style = Style { gray: 0.35, ..BODY };
pub const SMALL: Style = Style { size: 7.25, ..LABEL };
pub const COLUMN_HEADING: Style = Style { size: 7.75, ..STRONG };
pub const HEADING: Style = Style { size: 10.0, ..STRONG };
pub const LARGE: Style = Style { size: 16.0, ..STRONG };
pub const LIGHT_RULE: f32 = 0.85;

/// Where a column is, and its width.
pub type Column = (Anchor, f32);

pub const FULL: Column = (Anchor::Left(LEFT), RIGHT - LEFT);

/// Texts below one another in a column.
pub type Cell<'a> = (Column, Vec<(&'a str, Style)>);

pub fn cell(column: Column, text: &str, style: Style) -> Cell<'_> {
    (column, vec![(text, style)])
}

/// Lines that are placed together, each with its distance from the top.
#[derive(Default)]
pub struct Block {
    lines: Vec<(String, Style, Anchor, f32)>,
    pub height: f32,
}

impl Block {
    /// Splits a block whose lines have one size into blocks that are about `height` high at most.
    pub(super) fn split(mut self, height: f32) -> Vec<Self> {
        let mut blocks = Vec::new();
        while let Some(cut) =
            self.lines.iter().map(|line| line.3).filter(|top| *top >= height).reduce(f32::min)
        {
            let (lines, mut rest): (Vec<_>, Vec<_>) = self.lines.into_iter().partition(|line| line.3 < cut);
            rest.iter_mut().for_each(|line| line.3 -= cut);
            blocks.push(Self { lines, height: cut });
            self = Self { lines: rest, height: self.height - cut };
        }
        blocks.push(self);
        blocks
    }
}

pub struct Flow {
    pub pages: Pages,
    /// Where the next block goes on the current page.
    pub top: f32,
}

impl Flow {
    pub fn new() -> Result<Self, RenderError> {
        Ok(Self { pages: Pages::new()?, top: TOP })
    }

    pub fn block(&mut self, cells: Vec<Cell<'_>>) -> Block {
        let mut block = Block::default();
        for ((anchor, width), texts) in cells {
            let mut top = 0.0;
            for (text, mut style) in texts {
                // A number that is broken into lines would be misread, so it gets smaller instead.
                let is_number = text.chars().all(|c| c.is_ascii_digit() || "-,.".contains(c));
                let natural = self.pages.measure(text, style) + 1.0;
                if matches!(anchor, Anchor::Right(_)) && is_number && natural > width {
                    style.size *= (width - 1.0) / natural;
                }
                for line in self.pages.wrap(text, style, width) {
                    block.lines.push((line, style, anchor, top));
                    top += style.line_height();
                }
            }
            block.height = block.height.max(top);
        }
        block
    }

    /// Begins a new page unless `height` fits on this one. Returns whether it did.
    pub fn reserve(&mut self, height: f32) -> bool {
        let is_full = self.top + height > BOTTOM;
        if is_full {
            self.pages.add_page();
            self.top = TOP;
        }
        is_full
    }

    pub fn draw(&mut self, block: &Block) {
        for (line, style, anchor, top) in &block.lines {
            self.pages.text(line, *style, *anchor, self.top + top);
        }
        self.top += block.height;
    }

    pub fn place(&mut self, cells: Vec<Cell<'_>>) {
        let block = self.block(cells);
        self.reserve(block.height);
        self.draw(&block);
    }

    pub fn draw_row(&mut self, block: &Block, rule_gray: f32) {
        self.top += PADDING;
        self.draw(block);
        self.top += PADDING;
        self.pages.rule(LEFT, RIGHT, self.top, rule_gray);
    }

    pub fn paragraph(&mut self, text: &str, style: Style) {
        for line in self.pages.wrap(text, style, FULL.1) {
            self.reserve(style.line_height());
            self.pages.text(&line, style, FULL.0, self.top);
            self.top += style.line_height();
        }
        self.top += 2.5;
    }

    /// Writes `footer` and the page's number on each page, and returns the file.
    pub fn finish(mut self, title: &str, footer: &str) -> Result<Vec<u8>, RenderError> {
        let lines = self.pages.wrap(footer, SMALL, 400.0);
        let name = lines.first().cloned().unwrap_or_default() + if lines.len() > 1 { " …" } else { "" };
        let (count, top) = (self.pages.count(), BOTTOM + 22.0);
        for page in 0..count {
            self.pages.current = page;
            self.pages.text(&name, SMALL, Anchor::Left(LEFT), top);
            self.pages.text(&format!("Page {} of {count}", page + 1), SMALL, Anchor::Right(RIGHT), top);
        }
        self.pages.finish(title)
    }
}
