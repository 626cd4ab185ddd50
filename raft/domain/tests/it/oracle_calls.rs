//! Random conditions on calls, and random arguments. Both are made of few fields and values, so that they meet often.

use std::sync::{Arc, LazyLock};

use only1mcp_domain::ids::{RecordId, UpstreamId};
use only1mcp_domain::model::{ArgumentCondition, CallConditions, Environment, Glob, Pattern};
use only1mcp_test_support::fuzz::Rng;
use serde_json::Value;

use crate::oracle_arguments::{PATTERNS, read};

pub const SERVERS: [&str; 2] = ["desk", "shop"];

/// As JSON.
const TEXTS: [&str; 10] = [
    r#""a""#,
    r#""ab""#,
    r#""\u0061b""#,
    r#""""#,
    r#""/srv/a""#,
    r#""\/srv\/a""#,
    r#""/srv/a/../../etc""#,
    r#""x\n/etc""#,
    r#""äöü""#,
    r#""abcd""#,
];
const NUMBERS: [&str; 11] = ["0", "-0", "-1", "5", "5.0", "0.5e1", "5.25", "99.5", "100", "1E+2", "101"];
const FLAGS: [&str; 2] = ["true", "false"];
const OTHERS: [&str; 10] =
    ["null", "{}", "[]", r#"["a",5]"#, "[[1],2,3,4]", r#""5""#, r#"" 5.0""#, r#""true""#, r#""yes""#, "1"];

/// An object in which most fields are there once, and of the type that conditions ask for.
pub fn random_arguments(rng: &mut Rng) -> String {
    let value = |rng: &mut Rng, usual: &[&str]| match rng.percent(85) {
        true => rng.pick(usual).to_owned(),
        false => rng.pick(&[&TEXTS[..], &NUMBERS, &FLAGS, &OTHERS, &OTHERS].concat()).to_owned(),
    };
    let mut members = vec![
        (rng.pick(&["path", "path", r"p\u0061th"]), value(rng, &TEXTS)),
        ("n", value(rng, &NUMBERS)),
        ("force", value(rng, &FLAGS)),
        ("a/b~", value(rng, &TEXTS)),
        ("list", format!("[{} , {}]", value(rng, &NUMBERS), value(rng, &TEXTS))),
        ("in", format!(r#"{{"size": {}{}}}"#, value(rng, &NUMBERS), rng.pick(&["", "", "", r#","ſize":1"#]))),
    ];
    members.retain(|_| !rng.percent(8));
    if rng.percent(15) {
        members.push((rng.pick(&["path", "PATH", "n", "Force", "list", "in"]), value(rng, &TEXTS)));
    }
    rng.shuffle(&mut members);
    let members: Vec<String> = members.iter().map(|(name, value)| format!("\"{name}\": {value}")).collect();
    format!(" {{{}}}\n", members.join(","))
}

/// Arguments as text, and as the oracle reads them.
pub static ARGUMENTS: LazyLock<Vec<(String, Value)>> = LazyLock::new(|| {
    let rng = &mut Rng(1);
    let odd = ["", "{}", "null", "[1]", r#"{"n": 5"#, r#"{"n": 5} {}"#].map(str::to_owned);
    let texts = (0..500).map(|_| random_arguments(rng)).chain(odd);
    texts.map(|text| (text.clone(), read(&text))).collect()
});

pub fn random_argument_condition(rng: &mut Rng) -> ArgumentCondition {
    let mut made = ArgumentCondition { not: rng.percent(25), ..ArgumentCondition::default() };
    made.tools = rng.percent(15).then(|| Glob::new(rng.pick(&["*__echo", "demo__*"])).unwrap());
    let one = |rng: &mut Rng, from: &[&str]| Some(rng.pick(from).to_owned());
    let (pointers, values, tests): (&[&str], &[&str], &[u8]) = match rng.below(10) {
        0..4 => (
            &["/path", "/path", "/a~1b~0", "/list/1"],
            &["a", "ab", "/srv/a", "", "5"],
            &[0, 1, 2, 5, 6, 7, 7],
        ),
        4..8 => (&["/n", "/n", "/in/size", "/list/0"], &["5", "5.00", "1e2", "0", "a"], &[0, 1, 3, 3, 4, 4]),
        8 => (&["/force"], &FLAGS, &[0, 0, 1]),
        _ => (&["/list", "/list", "/in", "/list/01", "/list/-", "/path/0", "/"], &["a"], &[0, 3, 5, 5, 6, 6]),
    };
    made.pointer = rng.pick(pointers).to_owned();
    for _ in 0..rng.pick(&[1, 1, 2]) {
        match rng.pick(tests) {
            0 => made.equals = one(rng, values),
            1 => made.one_of = (0..=rng.below(3)).map(|_| rng.pick(values).to_owned()).collect(),
            2 => made.prefix = one(rng, &["/srv/", "a", ""]),
            3 => made.min = one(rng, &["-1", "0", "5", "5.25", "1e2"]),
            4 => made.max = one(rng, &["0", "5.0", "99.5", "100"]),
            5 => made.length_min = Some(rng.below(4) as u64),
            6 => made.length_max = Some(rng.below(7) as u64),
            _ => made.pattern = Some(Pattern::new(rng.pick(&PATTERNS).0)),
        }
    }
    made
}

/// One or two kinds of conditions.
pub fn random_calls(rng: &mut Rng) -> Option<Arc<CallConditions>> {
    let mut made = CallConditions::default();
    for _ in 0..rng.pick(&[1, 1, 2]) {
        match rng.below(14) {
            0 | 1 => {
                made.upstreams = rng.some(&["demo", "own", "dem"].map(|id| UpstreamId::new(id).unwrap()), 2)
            }
            2 => made.servers = rng.some(&SERVERS.map(|id| RecordId::new(id).unwrap()), 2),
            3..6 => made.environments = Environment::ALL.into_iter().filter(|_| rng.percent(55)).collect(),
            6 => made.read_only = Some(rng.percent(50)),
            7 => made.destructive = Some(rng.percent(50)),
            8 => made.open_world = Some(rng.percent(50)),
            _ => made.arguments.push(random_argument_condition(rng)),
        }
    }
    made.shared()
}
