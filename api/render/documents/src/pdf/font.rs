//! Shapes text in one font, and embeds the glyphs that were used. Source: ISO 32000-1, 9.7 and 9.10.

use std::collections::BTreeMap;

use harfrust::{Direction, FontRef, GlyphId, ShapeOptions, ShaperData, UnicodeBuffer};
use only1mcp_domain::hash::Sha3;
use pdf_writer::types::{CidFontType, FontFlags, SystemInfo, UnicodeCmap};
use pdf_writer::{Finish as _, Name, Pdf, Rect, Ref, Str};
use read_fonts::TableProvider as _;
use read_fonts::tables::cmap::Cmap;
use read_fonts::tables::hmtx::Hmtx;
use subsetter::GlyphRemapper;
use unicode_bidi::ParagraphBidiInfo;

use crate::text::code_point;

/// The units of both built-in fonts in one em.
pub(super) const UNITS_PER_EM: f32 = 2_048.0;
const IDENTITY: SystemInfo<'static> =
    SystemInfo { registry: Str(b"Adobe"), ordering: Str(b"Identity"), supplement: 0 };

/// A fault of the built-in fonts, which the tests rule out.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the font cannot be embedded: {0}")]
pub struct RenderError(String);

/// A glyph in a line. Units: those of the font.
pub(super) struct Glyph {
    /// Its number in the embedded subset.
    pub(super) id: u16,
    /// How far a viewer advances by itself.
    pub(super) width: i32,
    pub(super) advance: i32,
    pub(super) x_offset: i32,
    pub(super) y_offset: i32,
}

pub(super) struct Font {
    name: &'static str,
    data: &'static [u8],
    font: FontRef<'static>,
    characters: Cmap<'static>,
    metrics: Hmtx<'static>,
    shaper: ShaperData,
    subset: GlyphRemapper,
    /// The text that each glyph stands for, so that it can be searched and copied.
    texts: BTreeMap<u16, String>,
}

fn fault(error: impl ToString) -> RenderError {
    RenderError(error.to_string())
}

impl Font {
    pub(super) fn new(name: &'static str, data: &'static [u8]) -> Result<Self, RenderError> {
        let font = FontRef::new(data).map_err(fault)?;
        let (characters, metrics) = (font.cmap().map_err(fault)?, font.hmtx().map_err(fault)?);
        let (shaper, subset) = (ShaperData::new(&font), GlyphRemapper::new());
        Ok(Self { name, data, font, characters, metrics, shaper, subset, texts: BTreeMap::new() })
    }

    fn glyph_of(&self, c: char) -> Option<u16> {
        let glyph = self.characters.map_codepoint(c)?;
        u16::try_from(glyph.to_u32()).ok().filter(|glyph| *glyph != 0)
    }

    fn width(&self, glyph: u16) -> u16 {
        self.metrics.advance(GlyphId::from(glyph)).unwrap_or_default()
    }

    /// Returns the width of the text without kerning and ligatures.
    pub(super) fn measure(&self, text: &str) -> i32 {
        text.chars().filter_map(|c| self.glyph_of(c)).map(|glyph| i32::from(self.width(glyph))).sum()
    }

    /// Replaces each character that the font lacks by its code point.
    pub(super) fn printable(&self, text: &str) -> String {
        let shown = |c: char| match c {
            _ if c == '\n' || self.glyph_of(c).is_some() => c.to_string(),
            _ if c.is_whitespace() => " ".to_owned(),
            _ => code_point(c),
        };
        text.chars().map(shown).collect()
    }

    /// Returns the glyphs of one printable line, from left to right.
    pub(super) fn shape(&mut self, line: &str) -> Vec<Glyph> {
        let mut glyphs = Vec::new();
        if line.is_empty() {
            return glyphs;
        }
        let (levels, runs) = ParagraphBidiInfo::new(line, None).visual_runs(0..line.len());
        for run in runs {
            let is_right_to_left = levels.get(run.start).is_some_and(|level| level.is_rtl());
            self.shape_run(line.get(run).unwrap_or_default(), is_right_to_left, &mut glyphs);
        }
        glyphs
    }

    fn shape_run(&mut self, run: &str, is_right_to_left: bool, glyphs: &mut Vec<Glyph>) {
        let mut buffer = UnicodeBuffer::new();
        buffer.push_str(run);
        buffer.set_direction(if is_right_to_left { Direction::RightToLeft } else { Direction::LeftToRight });
        buffer.guess_segment_properties();
        let shaped = self.shaper.shaper(&self.font).build().shape(buffer, ShapeOptions::new());
        for c in run.chars() {
            let glyph = self.glyph_of(c);
            self.texts.extend(glyph.map(|glyph| (glyph, c.to_string())));
        }
        let starts = || shaped.glyph_infos().iter().map(|info| info.cluster as usize);
        for (info, position) in shaped.glyph_infos().iter().zip(shaped.glyph_positions()) {
            let glyph = u16::try_from(info.glyph_id).unwrap_or_default();
            // A ligature or a contextual form stands for the text of its cluster.
            self.texts.entry(glyph).or_insert_with(|| {
                let start = info.cluster as usize;
                let end = starts().filter(|other| *other > start).min().unwrap_or(run.len());
                run.get(start..end).unwrap_or_default().to_owned()
            });
            glyphs.push(Glyph {
                id: self.subset.remap(glyph),
                width: self.width(glyph).into(),
                advance: position.x_advance,
                x_offset: position.x_offset,
                y_offset: position.y_offset,
            });
        }
    }

    /// Writes the font as the object `id`, and takes further numbers from `next`.
    pub(super) fn embed(&self, pdf: &mut Pdf, id: Ref, next: &mut Ref) -> Result<(), RenderError> {
        let [descendant, descriptor, program, to_unicode] = [(); 4].map(|()| next.bump());
        let subset = subsetter::subset(self.data, 0, &self.subset).map_err(fault)?;
        let tag: String =
            Sha3::digest(&subset).0.iter().take(6).map(|byte| char::from(b'A' + byte % 26)).collect();
        let name = format!("{tag}+{}", self.name);
        let name = Name(name.as_bytes());
        let per_mille = |units: f32| units * 1_000.0 / UNITS_PER_EM;

        pdf.type0_font(id)
            .base_font(name)
            .encoding_predefined(Name(b"Identity-H"))
            .descendant_font(descendant)
            .to_unicode(to_unicode);
        let mut font = pdf.cid_font(descendant);
        font.subtype(CidFontType::Type2)
            .base_font(name)
            .system_info(IDENTITY)
            .font_descriptor(descriptor)
            .cid_to_gid_map_predefined(Name(b"Identity"));
        font.widths()
            .consecutive(0, self.subset.remapped_gids().map(|glyph| per_mille(self.width(glyph).into())));
        font.finish();
        let head = self.font.head().map_err(fault)?;
        let [left, bottom, right, top] =
            [head.x_min(), head.y_min(), head.x_max(), head.y_max()].map(|units| per_mille(units.into()));
        pdf.font_descriptor(descriptor)
            .name(name)
            .flags(FontFlags::SYMBOLIC)
            .bbox(Rect::new(left, bottom, right, top))
            .italic_angle(0.0)
            .ascent(760.0)
            .descent(-240.0)
            .cap_height(729.0)
            .stem_v(80.0)
            .font_file2(program);
        pdf.stream(program, &subset).pair(Name(b"Length1"), i32::try_from(subset.len()).map_err(fault)?);
        let mut texts = UnicodeCmap::<u16>::new(Name(b"Custom"), IDENTITY);
        for (id, glyph) in (0..).zip(self.subset.remapped_gids()) {
            if let Some(text) = self.texts.get(&glyph) {
                texts.pair_with_multiple(id, text.chars());
            }
        }
        pdf.cmap(to_unicode, texts.finish().as_slice());
        Ok(())
    }
}
