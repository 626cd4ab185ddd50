//! Draws text and rules on pages, and writes the file. Nothing is compressed, so that its bytes depend on no compressor.
//!
//! Units: points, from the top left corner.

use pdf_writer::{Content, Finish as _, Name, Pdf, Rect, Ref, Str, TextStr};

use super::font::{Font, RenderError, UNITS_PER_EM};

pub(super) const WIDTH: f32 = 595.0;
pub(super) const HEIGHT: f32 = 842.0;
const REGULAR: Name<'static> = Name(b"R");
const BOLD: Name<'static> = Name(b"B");

#[derive(Clone, Copy)]
pub struct Style {
    pub size: f32,
    pub is_bold: bool,
    /// 0 is black.
    pub gray: f32,
}

impl Style {
    pub fn line_height(self) -> f32 {
        self.size * 1.375
    }
}

/// Where a line begins, or where it ends.
#[derive(Clone, Copy)]
pub enum Anchor {
    Left(f32),
    Right(f32),
}

pub struct Pages {
    regular: Font,
    bold: Font,
    pages: Vec<Content>,
    /// The page that is drawn on, from 0.
    pub(super) current: usize,
    /// Whether a character was replaced by its code point.
    pub has_replaced: bool,
}

impl Pages {
    pub(super) fn new() -> Result<Self, RenderError> {
        Ok(Self {
            regular: Font::new("DejaVuSans", dejavu::sans::regular())?,
            bold: Font::new("DejaVuSans-Bold", dejavu::sans::bold())?,
            pages: vec![Content::new()],
            current: 0,
            has_replaced: false,
        })
    }

    pub(super) fn count(&self) -> usize {
        self.pages.len()
    }

    pub(super) fn add_page(&mut self) {
        self.current = self.pages.len();
        self.pages.push(Content::new());
    }

    pub(super) fn measure(&self, text: &str, style: Style) -> f32 {
        let font = if style.is_bold { &self.bold } else { &self.regular };
        font.measure(text) as f32 * style.size / UNITS_PER_EM
    }

    /// Breaks text into printable lines of at most `width`: after words, else after parts of an identifier, else anywhere.
    pub(super) fn wrap(&mut self, text: &str, style: Style, width: f32) -> Vec<String> {
        let printable = if style.is_bold { &self.bold } else { &self.regular }.printable(text);
        self.has_replaced |= printable != text;
        let mut lines = Vec::new();
        for paragraph in printable.lines() {
            let mut line = String::new();
            let words = paragraph.split_inclusive([' ', '/', '-', ']']).flat_map(|word| {
                let is_too_long = self.measure(word.trim_end(), style) > width;
                word.split_inclusive(move |c: char| is_too_long && "_.@:".contains(c))
            });
            for word in words {
                let is_too_long = self.measure(word.trim_end(), style) > width;
                for piece in word.split_inclusive(|_: char| is_too_long) {
                    if !line.is_empty()
                        && self.measure(&line, style) + self.measure(piece.trim_end(), style) > width
                    {
                        lines.push(std::mem::take(&mut line).trim_end().to_owned());
                    }
                    line.push_str(piece);
                }
            }
            lines.push(line.trim_end().to_owned());
        }
        lines
    }

    /// Draws one line that [`Pages::wrap`] returned.
    pub(super) fn text(&mut self, line: &str, style: Style, anchor: Anchor, top: f32) {
        let (font, name) = if style.is_bold { (&mut self.bold, BOLD) } else { (&mut self.regular, REGULAR) };
        let glyphs = font.shape(line);
        let Some(page) = self.pages.get_mut(self.current).filter(|_| !glyphs.is_empty()) else { return };
        let points = |units: i32| units as f32 * style.size / UNITS_PER_EM;
        let left = match anchor {
            Anchor::Left(left) => left,
            Anchor::Right(right) => right - points(glyphs.iter().map(|glyph| glyph.advance).sum()),
        };
        page.set_fill_gray(style.gray).begin_text().set_font(name, style.size);
        page.set_text_matrix([1.0, 0.0, 0.0, 1.0, left, HEIGHT - top - style.size]);
        // How far the viewer's position is behind the one that shaping gives.
        let mut behind = 0;
        for run in glyphs.chunk_by(|one, next| one.y_offset == next.y_offset) {
            page.set_rise(points(run.first().map_or(0, |glyph| glyph.y_offset)));
            let mut operation = page.show_positioned();
            let (mut items, mut codes) = (operation.items(), Vec::new());
            for glyph in run {
                let shift = behind + glyph.x_offset;
                if shift != 0 {
                    items
                        .show(Str(&std::mem::take(&mut codes)))
                        .adjust(-shift as f32 * 1_000.0 / UNITS_PER_EM);
                }
                codes.extend(glyph.id.to_be_bytes());
                behind = glyph.advance - glyph.width - glyph.x_offset;
            }
            items.show(Str(&codes));
        }
        page.end_text();
    }

    pub fn rule(&mut self, left: f32, right: f32, top: f32, gray: f32) {
        if let Some(page) = self.pages.get_mut(self.current) {
            page.set_fill_gray(gray).rect(left, HEIGHT - top - 0.5, right - left, 0.5).fill_nonzero();
        }
    }

    pub(super) fn finish(self, title: &str) -> Result<Vec<u8>, RenderError> {
        let (mut pdf, mut next) = (Pdf::new(), Ref::new(1));
        let [catalog, tree, info, regular, bold] = [(); 5].map(|()| next.bump());
        pdf.catalog(catalog).pages(tree).lang(TextStr("en"));
        pdf.document_info(info).title(TextStr(title)).producer(TextStr("Only1MCP"));
        let (mut kids, mut count) = (Vec::new(), 0);
        for content in self.pages {
            let (id, stream) = (next.bump(), next.bump());
            let mut page = pdf.page(id);
            page.parent(tree).media_box(Rect::new(0.0, 0.0, WIDTH, HEIGHT)).contents(stream);
            page.resources().fonts().pair(REGULAR, regular).pair(BOLD, bold);
            page.finish();
            pdf.stream(stream, content.finish().as_slice());
            kids.push(id);
            count += 1;
        }
        pdf.pages(tree).kids(kids).count(count);
        self.regular.embed(&mut pdf, regular, &mut next)?;
        self.bold.embed(&mut pdf, bold, &mut next)?;
        Ok(pdf.finish())
    }
}
