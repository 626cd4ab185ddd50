//! Joins the instructions of several upstreams so that none crowds out the others.
//!
//! Units: UTF-16 code units, which Claude Code counts.

/// Claude Code 2.1.358 shows its model only this much of a server's instructions.
const HEAD_LENGTH: usize = 4_096;
/// Instructions take room in a model's context.
pub(super) const LENGTH_MAX: usize = 64 << 10;
const CUT: &str = "…\n\n";

/// Returns the texts from the shortest to the longest. The first [`HEAD_LENGTH`] hold a fair share of each: a longer text
/// has its beginning there, and follows in full for the clients that read on.
pub(super) fn join(mut texts: Vec<String>) -> String {
    texts.sort_by_cached_key(|text| length(text));
    let (whole, share) = divide(&texts, HEAD_LENGTH);
    let (short, long) = texts.split_at(whole);
    let mut joined = short.concat();
    if let Some((_, others)) = long.split_first() {
        // The first one needs no excerpt, because its full text starts within the head.
        joined.extend(others.iter().map(|text| shortened(text, share)));
        let (whole, share) = divide(long, LENGTH_MAX.saturating_sub(length(&joined)));
        let (complete, too_long) = long.split_at(whole);
        joined += &complete.concat();
        joined.extend(too_long.iter().map(|text| shortened(text, share)));
    }
    joined
}

/// Divides `room` evenly among texts that are sorted by length, and passes on what the short ones leave. Returns how
/// many fit whole, and the share of each other one.
fn divide(texts: &[String], mut room: usize) -> (usize, usize) {
    for (whole, text) in texts.iter().enumerate() {
        let share = room / (texts.len() - whole);
        if length(text) > share {
            return (whole, share);
        }
        room -= length(text);
    }
    (texts.len(), 0)
}

fn length(text: &str) -> usize {
    text.encode_utf16().count()
}

fn shortened(text: &str, share: usize) -> String {
    share.checked_sub(length(CUT)).map(|room| [start_of(text, room), CUT].concat()).unwrap_or_default()
}

/// Returns the longest beginning of `text` that fits into `room`.
pub(super) fn start_of(text: &str, room: usize) -> &str {
    let mut used = 0;
    let end = text.find(|c: char| {
        used += c.len_utf16();
        used > room
    });
    end.and_then(|end| text.get(..end)).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(texts: &[(&str, usize)]) -> String {
        join(texts.iter().map(|(letter, times)| letter.repeat(*times)).collect())
    }

    #[test]
    fn excerpts_are_added_only_beyond_the_head_length() {
        assert_eq!(joined(&[("a", 2_048), ("b", 2_048)]), "a".repeat(2_048) + &"b".repeat(2_048));
        assert_eq!(joined(&[("a", 9_000), ("b", 10)]), "b".repeat(10) + &"a".repeat(9_000));
        let expected = ["b".repeat(2_045), CUT.to_owned(), "a".repeat(2_049), "b".repeat(2_049)].concat();
        assert_eq!(joined(&[("a", 2_049), ("b", 2_049)]), expected);
    }

    #[test]
    fn the_head_has_a_fair_share_of_each_text() {
        let all = joined(&[("😀", 5_000), ("a", 20_000), ("b", 96), ("c", 3_000), ("d", 1_000)]);
        let counts =
            ["😀", "a", "b", "c", "d"].map(|letter| start_of(&all, HEAD_LENGTH).matches(letter).count());
        assert_eq!(counts, [498, 997, 96, 1_001, 1_000]);
        assert!(all.contains(&"a".repeat(20_000)) && all.contains(&"😀".repeat(5_000)));
    }

    #[test]
    fn only_the_longest_texts_are_cut_beyond_length_max() {
        assert!(!joined(&[("a", LENGTH_MAX - 1), ("b", 1)]).contains(CUT));
        let all = joined(&[("a", LENGTH_MAX), ("b", 1)]);
        assert_eq!(all, ["b", &"a".repeat(LENGTH_MAX - 4), CUT].concat());
    }
}
