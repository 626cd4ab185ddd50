//! Generates a query from a seed, by the grammar in `queries/grammar.txt`.

const GRAMMAR: &str = include_str!("queries/grammar.txt");
const DEPTH: u64 = 4;

pub fn query(mut seed: u64) -> String {
    let query = expand("query", DEPTH, &mut seed);
    let tables = ["sample", "lefts", "rights", "thirds"].into_iter().filter(|table| query.contains(table));
    let tables: Vec<String> =
        tables.map(|table| format!("{table} {}", expand(table, DEPTH, &mut seed))).collect();
    format!("WITH {} {query}", tables.join(", "))
}

/// Source: SplitMix64.
fn below(bound: usize, state: &mut u64) -> usize {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    (mixed ^ (mixed >> 31)) as usize % bound
}

fn expand(symbol: &str, depth: u64, state: &mut u64) -> String {
    let choices = |mark: &str| -> Vec<&str> {
        GRAMMAR
            .lines()
            .filter_map(|line| line.strip_prefix(symbol)?.strip_prefix(mark))
            .flat_map(|rule| rule.split(" ; "))
            .collect()
    };
    let (leaves, branches) = (choices(" = "), choices(" > "));
    let choices = if branches.is_empty() || below(3, state) as u64 >= depth { leaves } else { branches };
    let mut parts = choices[below(choices.len(), state)].split('{');
    let mut out = parts.next().unwrap().to_owned();
    for (inner, text) in parts.map(|part| part.split_once('}').unwrap()) {
        out += &(expand(inner, depth.saturating_sub(1), state) + text);
    }
    out
}
