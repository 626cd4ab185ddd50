//! The alphabetical order of names, independent of any locale.

use unicode_normalization::UnicodeNormalization as _;

/// Returns the text by which a name is sorted. It ignores case, accents and directional marks.
pub fn sort_key(name: &str) -> String {
    if name.is_ascii() {
        return name.to_ascii_lowercase();
    }
    let mut key = String::with_capacity(name.len());
    for letter in name.nfkd().flat_map(char::to_lowercase) {
        match letter {
            '\u{300}'..='\u{36f}' | '\u{61c}' | '\u{200e}' | '\u{200f}' => {}
            // Unicode does not decompose these.
            'æ' => key.push_str("ae"),
            'œ' => key.push_str("oe"),
            'ß' => key.push_str("ss"),
            'þ' => key.push_str("th"),
            'đ' | 'ð' => key.push('d'),
            'ə' => key.push('e'),
            'ħ' => key.push('h'),
            'ı' => key.push('i'),
            'ł' => key.push('l'),
            'ø' => key.push('o'),
            'ς' => key.push('σ'),
            _ => key.push(letter),
        }
    }
    key
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accented_names_sort_with_their_base_letter() {
        let mut names = ["Zoe", "Øyvind", "Émile", "Östen", "Łukasz", "eva"];
        names.sort_by_key(|name| sort_key(name));
        assert_eq!(names, ["Émile", "eva", "Łukasz", "Östen", "Øyvind", "Zoe"]);
    }
}
