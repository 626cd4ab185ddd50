//! What fuzz targets share: seeds, chance, and changes to texts. A target tries a fixed range of seeds, or, with
//! `ONLY1MCP_FUZZ_SECONDS`, as many as that time allows. `ONLY1MCP_FUZZ_FROM` names the first one. Targets run on
//! the test's thread, whose stack has 2 MiB like those of a node's runtimes.

#![allow(clippy::cast_possible_truncation, reason = "any part of a random number will do")]

/// Insertions for JSON text.
pub const JSON_WORDS: &[&str] = &[
    "{", "}", "[", "]", "\"", "\\", ",", ":", " ", "\n", "\r", "0", "-", ".", "e9", "1e999", "null", "1,",
    "{},", "\"a\":1,", "\\u0061", "\\ud83d", "\\\\", "\\\"", "é", "😀", "\u{feff}", "\u{a0}", "\0",
];
const JSON_NAMES: &[&str] = &["a", "A", "", r"\u0062", r#"\"}"#, "é/~"];
const JSON_LEAVES: &[&str] = &[
    "null",
    "true",
    "0",
    "-12",
    "1.50",
    "25e2",
    "18446744073709551615",
    r#""""#,
    r#""a""#,
    r#""\\""#,
    r#""]\",{""#,
    r#""é\n\ud83d\ude00\u202e""#,
];
/// Around the depth limits of the parsers, and enough to overflow the stack of one that has none.
const REPETITIONS: &[usize] = &[15, 62, 126, 1_000, 20_000];

/// SplitMix64 (Steele, Lea, Flood 2014): one word of state, enough for choosing test cases.
pub struct Rng(pub u64);

impl Rng {
    #[expect(clippy::should_implement_trait, reason = "the numbers never end")]
    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }

    pub fn below(&mut self, bound: usize) -> usize {
        (self.next() % bound as u64) as usize
    }

    pub fn percent(&mut self, chance: usize) -> bool {
        self.below(100) < chance
    }

    pub fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        from[self.below(from.len())].clone()
    }

    pub fn some<T: Clone>(&mut self, from: &[T], max: usize) -> Vec<T> {
        let count = self.below(max + 1);
        (0..count).map(|_| self.pick(from)).collect()
    }

    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for at in (1..items.len()).rev() {
            items.swap(at, self.below(at + 1));
        }
    }

    /// Returns `text` after one to three changes: a piece is removed, doubled or moved, or one of `words` is put in.
    pub fn mutated(&mut self, text: &str, words: &[&str]) -> String {
        let mut chars: Vec<char> = text.chars().collect();
        for _ in 0..=self.below(3) {
            let from = self.below(chars.len() + 1);
            let length = self.pick(&[0, 1, 1, 2, 5, 30]);
            let piece: Vec<char> = chars.drain(from..chars.len().min(from + length)).collect();
            let (at, new) = match self.below(6) {
                0 => (from, Vec::new()),
                1 => (from, piece.repeat(2)),
                2 => (self.below(chars.len() + 1), piece),
                _ => (from, self.pick(words).chars().collect()),
            };
            chars.splice(at..at, new);
        }
        chars.into_iter().collect()
    }

    /// Returns `text` with a long repetition of a word or of one of its pieces, or with deep nesting in place of a number.
    pub fn stretched(&mut self, text: &str, words: &[&str]) -> String {
        let times = self.pick(REPETITIONS) + self.below(4);
        let (before, after) = text.split_at(text.floor_char_boundary(self.below(text.len() + 1)));
        let piece = match self.below(3) {
            0 => self.pick(words),
            1 => &after[..after.floor_char_boundary(1 + self.below(8))],
            _ => {
                let (open, close) = self.pick(&[("[", "]"), ("{\"a\":", "}")]);
                let (gap, rest) = after.split_once(|c: char| c.is_ascii_digit()).unwrap_or(("", after));
                let rest = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
                return format!("{before}{gap}{}0{}{rest}", open.repeat(times), close.repeat(times));
            }
        };
        format!("{before}{}{after}", piece.repeat(times))
    }

    /// Returns `text` unchanged, mutated or, more rarely, stretched.
    pub fn varied(&mut self, text: &str, words: &[&str]) -> String {
        match self.below(100) {
            0..35 => text.to_owned(),
            35..94 => self.mutated(text, words),
            _ => self.stretched(text, words),
        }
    }

    /// Returns `bytes` with up to two of them replaced, inserted or removed.
    pub fn corrupted(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut bytes = bytes.to_vec();
        for _ in 0..self.below(3) {
            let from = self.below(bytes.len() + 1);
            let to = bytes.len().min(from + self.below(2));
            bytes.splice(from..to, self.percent(70).then(|| self.next() as u8));
        }
        bytes
    }

    /// Returns valid JSON with distinct members and irregular white space. It prefers the given member `names`, and the
    /// `leaves`, which are JSON text.
    pub fn json(&mut self, depth_max: usize, names: &[&str], leaves: &[&str]) -> String {
        let gap = self.pick(&["", "", " ", "\r\n\t"]);
        if depth_max == 0 || self.percent(25) {
            return self.preferring(leaves, JSON_LEAVES).to_owned();
        }
        let mut chosen: Vec<&str> = (0..self.below(5)).map(|_| self.preferring(names, JSON_NAMES)).collect();
        chosen.sort_unstable();
        chosen.dedup();
        self.shuffle(&mut chosen);
        let is_list = self.percent(30);
        let entries = chosen.iter().map(|name| {
            let value = self.json(depth_max - 1, names, leaves);
            if is_list { format!("{value}{gap}") } else { format!("\"{name}\"{gap}:{gap}{value}") }
        });
        let entries = entries.collect::<Vec<_>>().join(",");
        if is_list { format!("[{gap}{entries}]") } else { format!("{{{entries}{gap}}}") }
    }

    fn preferring<'t>(&mut self, preferred: &[&'t str], others: &[&'t str]) -> &'t str {
        if !preferred.is_empty() && self.percent(70) { self.pick(preferred) } else { self.pick(others) }
    }
}

/// Names the seed if its case fails.
struct Trying(u64);

impl Drop for Trying {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("to try this case again: ONLY1MCP_FUZZ_FROM={}", self.0);
        }
    }
}

/// Tries `count` cases, or further ones for the time that the environment names.
#[allow(clippy::disallowed_types, reason = "a long run is bounded by real time")]
pub fn fuzz(count: u64, mut case: impl FnMut(&mut Rng)) {
    let number = |name: &str| std::env::var(name).map_or(0, |text| text.parse::<u64>().unwrap());
    let (first, seconds) = (number("ONLY1MCP_FUZZ_FROM"), number("ONLY1MCP_FUZZ_SECONDS"));
    let (start, mut tried) = (std::time::Instant::now(), 0);
    let mut slowest = (std::time::Duration::ZERO, first);
    while tried < count || start.elapsed().as_secs() < seconds {
        let trying = Trying(first + tried);
        let before = start.elapsed();
        case(&mut Rng(trying.0));
        slowest = slowest.max((start.elapsed() - before, trying.0));
        tried += 1;
    }
    println!(
        "{tried} cases from seed {first}; the slowest, {}, took {} ms",
        slowest.1,
        slowest.0.as_millis()
    );
}
