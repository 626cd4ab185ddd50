//! A compiled selection of detectors and patterns.

use std::fmt;
use std::sync::Arc;

use only1mcp_domain::model::{Detector, Upstream};

use crate::error::CompileError;
use crate::escapes::{LEVELS_MAX, map_to_source, unescape};
use crate::formats::Formats;
use crate::matches::{Match, merge};
use crate::numbers;
use crate::patterns::{Pattern, Patterns};
use crate::upstream_secrets::UpstreamSecrets;

/// The longest field name, and the longest value, that are read as a label and its value.
const LABELED_BYTES_MAX: usize = 128;

/// Detectors and patterns that search a text together.
pub struct DetectorSet {
    detectors: Vec<Detector>,
    formats: Option<&'static Formats>,
    secrets: Option<UpstreamSecrets>,
    patterns: Patterns,
}

impl DetectorSet {
    /// Compiles a set. `upstreams` are read only for [`Detector::UpstreamSecret`], and must hold decrypted secrets.
    pub fn new(
        detectors: &[Detector],
        patterns: &[Pattern],
        upstreams: &[Arc<Upstream>],
    ) -> Result<Self, CompileError> {
        let has_secrets = detectors.contains(&Detector::UpstreamSecret);
        Ok(Self {
            detectors: detectors.to_vec(),
            formats: Formats::for_any_of(detectors)?,
            secrets: if has_secrets { UpstreamSecrets::new(upstreams)? } else { None },
            patterns: Patterns::new(patterns)?,
        })
    }

    /// Returns the matches in `text`, sorted and disjoint. It also finds those that JSON escapes hide.
    pub fn find(&self, text: &str) -> Vec<Match<'_>> {
        self.find_nested(text, LEVELS_MAX)
    }

    /// Like [`Self::find`], for the value of a JSON member, whose name can be the label that a detector needs.
    pub fn find_in_field(&self, field: &str, text: &str) -> Vec<Match<'_>> {
        let mut found = self.find(text);
        let is_short = field.len().max(text.len()) <= LABELED_BYTES_MAX;
        if let Some(formats) = self.formats.filter(|formats| is_short && formats.has_keyword(field)) {
            let line = format!("{field}: {text}");
            let (offset, mut labeled) = (line.len() - text.len(), Vec::new());
            formats.find(&self.detectors, line.as_bytes(), &mut labeled);
            found.extend(labeled.into_iter().filter_map(|Match { kind, range }| {
                Some(Match { kind, range: range.start.checked_sub(offset)?..range.end - offset })
            }));
            merge(&mut found);
        }
        found
    }

    /// Built-in detectors read only the innermost level, so that each byte is searched once. A tenant's patterns read
    /// every level, because they may look for backslashes.
    fn find_nested(&self, text: &str, levels_left: usize) -> Vec<Match<'_>> {
        let decoded = if levels_left > 0 { unescape(text) } else { None };
        let mut found = match &decoded {
            Some(decoded) => self.find_nested(decoded, levels_left - 1),
            None => self.find_built_in(text),
        };
        if decoded.is_some() && !found.is_empty() {
            map_to_source(text, &mut found);
        }
        self.patterns.find(text, &mut found);
        merge(&mut found);
        found
    }

    fn find_built_in(&self, text: &str) -> Vec<Match<'static>> {
        let mut found = Vec::new();
        // First, so that a configured secret is reported as such when it also has a vendor's format.
        if let Some(secrets) = &self.secrets {
            secrets.find(text, &mut found);
        }
        if let Some(formats) = self.formats {
            formats.find(&self.detectors, text.as_bytes(), &mut found);
        }
        numbers::find(&self.detectors, text.as_bytes(), &mut found);
        found
    }
}

impl fmt::Debug for DetectorSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DetectorSet").field("detectors", &self.detectors).finish_non_exhaustive()
    }
}
