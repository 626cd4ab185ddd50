//! Suggests the closest known word for a misspelled one.

/// Returns ` (did you mean …?)`, or nothing if no word is near.
pub fn did_you_mean<'w>(typed: &str, known: impl IntoIterator<Item = &'w str>) -> String {
    let lowercase = typed.to_lowercase();
    let distance = |word: &'w str| (edits(&lowercase, &word.to_lowercase()), word);
    match known.into_iter().map(distance).min() {
        Some((edits, word)) if edits <= 2.max(typed.chars().count() / 3) => {
            format!(" (did you mean {word:?}?)")
        }
        _ => String::new(),
    }
}

/// The number of characters to insert, delete or replace.
fn edits(one: &str, other: &str) -> usize {
    // The time grows with the product of the lengths.
    let [one, other] = [one, other].map(|text| text.chars().take(64).collect::<String>());
    strsim::levenshtein(&one, &other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_words_are_suggested() {
        assert_eq!(edits("kitten", "sitting"), 3);
        let known = ["permissions", "inherits_from", "constraints"];
        assert_eq!(did_you_mean("permisions", known), " (did you mean \"permissions\"?)");
        assert_eq!(did_you_mean("inheritsFrom", known), " (did you mean \"inherits_from\"?)");
        assert_eq!(did_you_mean("zzzzzz", known), "");
    }
}
