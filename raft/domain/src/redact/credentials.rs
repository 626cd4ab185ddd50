//! Distinguishes credentials from ordinary settings, by their names and values. `apply` uses none of this.

/// Shorter values occur in ordinary text.
const VALUE_BYTES_MIN: usize = 8;
/// So do shorter numbers, and phrases such as `not-needed`.
const PHRASE_BYTES_MIN: usize = 12;
const WORD_BYTES_MAX: usize = 15;
const LONG_KEY_BYTES_MIN: usize = 20;

/// Words after the noun that only select among credentials, as in `DB_PASSWORD_PROD`.
const VARIANTS: &str = "base confirm confirmation dev hex live new old plain primary prod production \
    secondary staging test value";
const KEY_QUALIFIERS: &str =
    "access account admin api app auth encryption hmac license master private secret signing subscription";
/// A name that ends with one of these describes a credential, as in `TOKEN_URL`.
const DESCRIPTIONS: &str = "arn audience dir domain email endpoint file filename host hostname id issuer method \
    mode model name path prefix region scope scopes tenant type uri url user username version";

/// What a name says about its value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CredentialName {
    /// A person may have chosen the value, as of `DB_PASSWORD`.
    Password,
    /// As `apiKey` or `GITHUB_TOKEN`.
    Token,
    /// Only the value can tell, as for `MAPS_KEY` and `PROJECT_KEY`.
    Ambiguous,
}

impl CredentialName {
    /// Returns `None` for the name of an ordinary setting.
    pub fn of(name: &str) -> Option<Self> {
        let words = name_words(name);
        let mut nouns = words.iter().rev().map(String::as_str).skip_while(|word| is_among(word, VARIANTS));
        let (last, previous) = (nouns.next()?, nouns.next().unwrap_or_default());
        if is_among(last, DESCRIPTIONS) {
            return None;
        }
        let is_candidate = |word: &String| {
            Self::of_word(word, "").is_some()
                || word.strip_suffix('s').and_then(|one| Self::of_word(one, "")).is_some()
        };
        Self::of_word(last, previous).or_else(|| words.iter().any(is_candidate).then_some(Self::Ambiguous))
    }

    /// Compounds such as `PGPASSWORD` count by their ending.
    fn of_word(word: &str, previous: &str) -> Option<Self> {
        let ends_with = |endings: &[&str]| endings.iter().any(|ending| word.ends_with(ending));
        if ends_with(&["password", "passwd", "passphrase", "pwd"])
            || is_among(word, "dbpass keypass pass passcode pw requirepass sshpass storepass")
        {
            Some(Self::Password)
        } else if ends_with(&["secret", "token"])
            || is_among(word, "authorization bearer credential credentials pat")
        {
            Some(Self::Token)
        } else if let Some(prefix) = word.strip_suffix("key") {
            let is_qualified = is_among(if prefix.is_empty() { previous } else { prefix }, KEY_QUALIFIERS);
            Some(if is_qualified { Self::Token } else { Self::Ambiguous })
        } else {
            ends_with(&["auth", "authentication", "cookie", "pass"]).then_some(Self::Ambiguous)
        }
    }

    /// Whether a value under such a name can be searched for without matching ordinary text.
    pub fn is_distinctive(self, value: &str) -> bool {
        let is_path = ["/", "./", "../", "~/"].iter().any(|start| value.starts_with(start))
            || value.get(1..3) == Some(":\\");
        if value.len() < VALUE_BYTES_MIN || (is_path && (value.contains('.') || !looks_generated(value))) {
            return false;
        }
        let has_digit = value.bytes().any(|byte| byte.is_ascii_digit());
        if self == Self::Ambiguous {
            let longest = value.split(|c: char| !c.is_ascii_alphanumeric()).map(str::len).max().unwrap_or(0);
            let is_long = value.len() >= LONG_KEY_BYTES_MIN && has_digit && !value.contains(['/', ' ', '.']);
            return is_long
                || longest >= LONG_KEY_BYTES_MIN
                || (longest >= VALUE_BYTES_MIN && looks_generated(value));
        }
        if value.chars().all(char::is_alphabetic) {
            let humps = value.as_bytes().windows(2).filter(|pair| is_hump(pair)).count();
            let is_unpronounceable = value.split(|c| "aeiouyAEIOUY".contains(c)).any(|run| run.len() > 5);
            return value.len() > WORD_BYTES_MAX || humps > 1 || is_unpronounceable;
        }
        let has_only = |class: fn(char) -> bool| value.chars().all(|c| class(c) || " ._-".contains(c));
        value.len() >= PHRASE_BYTES_MIN || !(has_only(char::is_alphabetic) || has_only(char::is_numeric))
    }
}

/// Splits a name in snake, kebab or camel case into lowercase words, and drops its digits.
pub fn name_words(name: &str) -> Vec<String> {
    let runs = name.as_bytes().split(|byte| !byte.is_ascii_alphabetic());
    let words = runs.flat_map(|run| run.chunk_by(|left, right| !is_hump(&[*left, *right])));
    words.map(|word| String::from_utf8_lossy(word).to_ascii_lowercase()).collect()
}

/// Whether digits, small letters and capitals alternate more often than they do in words and names.
pub fn looks_generated(value: impl AsRef<[u8]>) -> bool {
    let weight = |pair: &[u8]| {
        let is_mixed = pair.iter().any(u8::is_ascii_digit) && pair.iter().any(u8::is_ascii_alphabetic);
        if is_mixed { 2 } else { usize::from(is_hump(pair)) }
    };
    let changes: usize = value.as_ref().windows(2).map(weight).sum();
    changes >= 5 && changes * 5 >= value.as_ref().len()
}

fn is_hump(pair: &[u8]) -> bool {
    matches!(pair, [b'a'..=b'z', b'A'..=b'Z'])
}

fn is_among(word: &str, words: &str) -> bool {
    words.split(' ').any(|one| one == word)
}
