//! The `search` field of list requests.

use crate::error::AdminError;

/// Above the longest email address.
const SEARCH_BYTES_MAX: usize = 512;

/// Words that must all occur, in any case. Without words, everything matches.
pub(crate) struct Search(Vec<String>);

impl Search {
    /// Errors: `Invalid` if the text is too long.
    pub(crate) fn parse(text: &str) -> Result<Self, AdminError> {
        if text.len() > SEARCH_BYTES_MAX {
            return Err(AdminError::invalid("search", format!("at most {SEARCH_BYTES_MAX} bytes")));
        }
        Ok(Self(text.split_whitespace().map(str::to_lowercase).collect()))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether each word occurs in one of `texts`.
    pub(crate) fn matches(&self, texts: &[&str]) -> bool {
        if self.is_empty() {
            return true;
        }
        let all = texts.join("\n").to_lowercase();
        self.0.iter().all(|word| all.contains(word))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_word_must_occur_in_any_case() {
        let matches =
            |search| Search::parse(search).unwrap().matches(&["p1", "Zoë Müller", "zm@example.com"]);
        assert!(matches("") && matches(" MÜLL  zoë ") && matches("p1 @example"));
        assert!(!matches("zoë smith") && !matches("p1zoë"));
    }

    #[test]
    fn search_bytes_max() {
        assert!(Search::parse(&"x".repeat(SEARCH_BYTES_MAX)).is_ok());
        assert!(Search::parse(&"x".repeat(SEARCH_BYTES_MAX + 1)).is_err());
    }
}
