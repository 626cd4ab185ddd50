//! The decoded forms of a whole text, for searches that need no structure.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::ops::Range;

use crate::bytes::{Offsets, Span, shifted};
use crate::decode::base64::{Base64, has_signature};
use crate::decode::layer::{Layer, Layers};
use crate::decode::runs::{RUN_BYTES_MIN, may_continue, runs, whole};
use crate::decode::{characters, escapes, percent, prefixes};
use crate::fields::Field;
use crate::labeled::LabeledText;
use crate::structure::codes;
use crate::unread::{LEVELS_MAX, Unread};

/// Maps a span of a part to the text that the caller passed in.
pub(crate) type Origin<'o> = &'o dyn Fn(Span) -> Span;

/// A text or an encoded part of it, at one step of decoding.
pub struct View<'v> {
    pub text: &'v str,
    /// A search for plain values needs only the views for which this holds.
    pub is_plain: bool,
    layers: &'v Layers<'v>,
    origin: Origin<'v>,
    /// Found once for all searches of this view.
    landmarks: OnceCell<Vec<usize>>,
    source: LabeledText<'v>,
}

impl<'v> View<'v> {
    fn new(layers: &'v Layers<'v>, is_plain: bool, origin: Origin<'v>) -> Self {
        let source = LabeledText::new(layers.source);
        Self { text: layers.text(), is_plain, layers, origin, landmarks: OnceCell::new(), source }
    }

    pub fn to_source(&self, range: Range<usize>) -> Range<usize> {
        (self.origin)(self.layers.to_source(range))
    }

    /// Returns the images and other binary files in this view, in order. The last view of a text leaves them out.
    pub fn binary_parts(&self) -> Vec<Range<usize>> {
        let is_file =
            |run: &Span| has_signature(self.text.part(run)) && Base64::read(self.text, run.clone()).is_none();
        runs::<RUN_BYTES_MIN>(self.text).filter(is_file).collect()
    }

    /// Visits the values of the labels at the offsets `labels` of this view, and those that a code of FHIR or HL7
    /// labels. It leaves out unquoted values that directly follow their label, which may be source code.
    pub fn labeled(&self, mut labels: Vec<usize>, visit: &mut dyn FnMut(&Field<'_>)) -> Result<(), Unread> {
        let landmarks = self.landmarks.get_or_init(|| codes::landmarks(self.text));
        if labels.is_empty() && landmarks.is_empty() {
            return Ok(());
        }
        labels.extend(landmarks);
        labels.sort_unstable();
        labels.dedup();
        labels.iter_mut().for_each(|at| *at = self.layers.to_source(*at..*at).start);
        self.source.read(&labels, self.origin, visit)
    }
}

/// Visits the text and each decoded form of it, and likewise each part that is in base64 or percent-encoded.
pub fn views(text: &str, visit: &mut dyn FnMut(&View<'_>)) -> Result<(), Unread> {
    read(text, &|span| span, LEVELS_MAX, visit)
}

/// Visits the content of a string with one level of escapes decoded.
pub fn unescaped_view(text: &str, visit: &mut dyn FnMut(&View<'_>)) {
    let layers = Layers::new(text).with(escapes::decode);
    visit(&View::new(&layers, true, &|span| span));
}

/// Returns the text with its escapes, entities and typography decoded.
pub fn plain(text: &str) -> Cow<'_, str> {
    let (layers, _) = decode(text, &mut |_, _| {});
    if layers.is_changed() { layers.text().to_owned().into() } else { text.into() }
}

/// Calls `step` before each change, with whether the change could hide a value.
fn decode<'t>(text: &'t str, step: &mut dyn FnMut(&Layers<'_>, bool)) -> (Layers<'t>, Result<(), Unread>) {
    let (mut layers, mut outcome) = (Layers::new(text), Ok(()));
    if is_short_without(text, is_special) {
        return (layers, outcome);
    }
    for decoder in [escapes::decode, characters::entities] {
        for level in 0.. {
            let Some(layer) = decoder(layers.text()) else { break };
            if level == LEVELS_MAX {
                outcome = Err(Unread);
                break;
            }
            step(&layers, false);
            layers.push(layer);
        }
    }
    for decoder in [characters::without_controls, characters::fold] {
        if let Some(layer) = decoder(layers.text()) {
            // What is removed may have been all that separated a value from a word.
            let is_word = |byte: u8| byte.is_ascii_alphanumeric();
            let joins =
                |gap: &Span| is_word(layers.text().before(gap.start)) && layers.text().at(gap.end) > b' ';
            step(&layers, layer.removed().any(joins));
            layers.push(layer);
        }
    }
    (layers, outcome)
}

fn is_special(byte: u8) -> bool {
    !(b' '..0x80).contains(&byte) | (byte == b'\\') | (byte == b'&')
}

/// For a short text, one pass costs less than starting the search of each decoder.
fn is_short_without(text: &str, test: impl Fn(u8) -> bool) -> bool {
    text.len() < 256 && !text.bytes().fold(false, |any, byte| any | test(byte))
}

fn is_short_and_plain(text: &str) -> bool {
    is_short_without(text, |byte| is_special(byte) | (byte == b'%'))
        && !text.ends_with('=')
        && runs::<RUN_BYTES_MIN>(text)
            .all(|run| !has_signature(text.part(&run)) && Base64::read(text, run).is_none())
}

fn read(
    text: &str,
    origin: Origin<'_>,
    levels_left: usize,
    visit: &mut dyn FnMut(&View<'_>),
) -> Result<(), Unread> {
    if is_short_and_plain(text) {
        visit(&View::new(&Layers::new(text), true, origin));
        return Ok(());
    }
    let (mut layers, mut outcome) =
        decode(text, &mut |layers, is_plain| visit(&View::new(layers, is_plain, origin)));
    let mut rest = runs::<RUN_BYTES_MIN>(layers.text());
    let mut encoded: Vec<Span> = Vec::new();
    // Other prefixes hide only what spans lines.
    let may_hide = prefixes::may_touch_values(layers.text())
        || rest
            .by_ref()
            .inspect(|run| encoded.push(run.clone()))
            .any(|run| may_continue(layers.text(), &run));
    if may_hide && let Some(layer) = prefixes::strip(layers.text()) {
        drop(rest);
        visit(&View::new(&layers, false, origin));
        layers.push(layer);
        encoded = runs::<RUN_BYTES_MIN>(layers.text()).collect();
    } else {
        encoded.extend(rest);
    }
    let text = layers.text();
    let mut nested = |part: &str, map: Origin<'_>| {
        let origin = |span| origin(layers.to_source(map(span)));
        let left = levels_left.checked_sub(1).ok_or(Unread);
        outcome = outcome.and(left.and_then(|left| read(part, &origin, left, visit)));
    };
    let all_words: Vec<Span> = percent::words(text).collect();
    let mut words = all_words.iter().peekable();
    let mut binary = Vec::new();
    let short = (text.len() <= RUN_BYTES_MIN && text.ends_with('=')).then(|| whole(text)).flatten();
    for run in encoded.into_iter().chain(short) {
        while words.next_if(|word| word.end <= run.start).is_some() {}
        // A run in a percent-encoded word is read with that word, so that no byte is decoded twice on one level.
        if words.peek().is_some_and(|word| word.start < run.end) {
            continue;
        }
        match Base64::read(text, run.clone()) {
            Some(encoded) => nested(&encoded.text, &|span| encoded.to_source(span)),
            None if has_signature(text.part(&run)) => binary.push((run, None)),
            None => {}
        }
    }
    for word in all_words {
        let part = Layers::new(text.part(&word)).with(percent::decode);
        nested(part.text(), &|span| shifted(part.to_source(span), word.start));
    }
    if !binary.is_empty() {
        visit(&View::new(&layers, false, origin));
    }
    let layers = layers.with(|text| Layer::new(text, binary.into_iter()));
    visit(&View::new(&layers, true, origin));
    outcome
}
