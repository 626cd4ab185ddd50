//! Fuzz targets for patterns of names, regular expressions, numbers and arguments, each against a naive reading.

use std::collections::BTreeSet;

use only1mcp_domain::decide::{Action, Arguments, ConditionResults, KeptArguments, Reason, Request};
use only1mcp_domain::model::{ArgumentCondition, DenySubject, Glob, Pattern, Permission};
use only1mcp_test_support::fuzz::{Rng, fuzz};
use serde::de::IgnoredAny;

use crate::oracle_arguments::{check, read};
use crate::oracle_calls::{random_argument_condition, random_arguments};
use crate::oracle_records::deny;
use crate::oracle_roles::matches;
use crate::oracle_rule_records::{acme, ann_calls, as_ann, field, on};
use crate::oracle_world::World;

/// Also as permissions and denies, which are found by hashes, first bytes and upstreams before they are matched.
#[test]
fn fuzz_patterns_of_names_match_as_trying_every_length_does() {
    const NAMES: [&str; 5] =
        ["demo__echo", "demo__", "demo___a__b", "demo__file:///docs/ä/a.txt", "no-upstream-at-all"];
    const PIECES: [&str; 8] = ["*", "*", "**", "_", "__", "a", "ä", "?"];
    let mut matched = 0;
    fuzz(4_000, |rng| {
        let sample = rng.pick(&NAMES);
        let Ok(glob) = Glob::new(rng.mutated(sample, &PIECES)) else { return };
        let name = if rng.percent(60) { sample.to_owned() } else { rng.mutated(sample, &PIECES) };
        let expected = matches(&glob, &name);
        assert_eq!(glob.matches(&name), expected, "{glob} on {name}");
        matched += usize::from(expected);
        if name.contains("__") && !name.starts_with("demo__") {
            return;
        }
        let (mut permitting, mut denying) = (World::of_ann([None]), World::of_ann([None]));
        permitting.roles[0].permissions = vec![Permission::ToolExecute(glob.clone())];
        denying.denies.push(deny(&acme(), "d", glob.as_str(), DenySubject::Everyone));
        let allows = |world: &World| {
            as_ann("{}", |request| {
                world.compiled().decide(&Request { action: Action::Execute(&name), ..request })
            })
            .is_allow()
        };
        // URIs are compared in their canonical form, so for them this checks only the indexes.
        let (permits, denies) = if name.contains([':', '/', '\\', '%', '?', '#']) {
            (glob.allows(&name), glob.restricts(&name))
        } else {
            (expected, expected)
        };
        let is_unambiguous = allows(&World::of_ann([None]));
        let expected = (is_unambiguous && permits, is_unambiguous && !denies);
        assert_eq!((allows(&permitting), allows(&denying)), expected, "{glob} on {name}");
    });
    assert!(matched > 200, "{matched}");
}

enum Expression {
    /// As it is written, and the characters that it takes.
    One(&'static str, &'static str),
    Both(Box<Self>, Box<Self>),
    Either(Box<Self>, Box<Self>),
    Repeated(Box<Self>, usize, Option<usize>),
}

const ALPHABET: [char; 5] = ['a', 'b', '.', 'ä', '\n'];

impl Expression {
    fn random(rng: &mut Rng, depth: usize) -> Self {
        const ONES: [(&str, &str); 6] =
            [("a", "a"), ("b", "b"), (r"\.", "."), (".", "ab.ä\n"), ("[^a]", "b.ä\n"), ("[a-bä]", "abä")];
        let inner = |rng: &mut Rng| Box::new(Self::random(rng, depth - 1));
        match if depth == 0 { 0 } else { rng.below(5) } {
            0 => {
                let (written, takes) = rng.pick(&ONES);
                Self::One(written, takes)
            }
            1 | 2 => Self::Both(inner(rng), inner(rng)),
            3 => Self::Either(inner(rng), inner(rng)),
            _ => Self::Repeated(inner(rng), rng.below(2), rng.percent(40).then_some(2)),
        }
    }

    /// An alternative has no brackets at the top, so that it would get past anchors that were merely put around it.
    fn written(&self) -> String {
        match self {
            Self::One(written, _) => (*written).to_owned(),
            Self::Both(one, other) => format!("(?:{})({})", one.written(), other.written()),
            Self::Either(one, other) => format!("{}|{}", one.written(), other.written()),
            Self::Repeated(inner, min, None) => format!("({}){}", inner.written(), ["*", "+"][*min]),
            Self::Repeated(inner, min, Some(max)) => format!("({}){{{min},{max}}}", inner.written()),
        }
    }

    /// Returns all places at which it can end, if it begins at one of `starts`.
    fn ends(&self, text: &[char], starts: &BTreeSet<usize>) -> BTreeSet<usize> {
        match self {
            Self::One(_, takes) => starts
                .iter()
                .filter(|at| text.get(**at).is_some_and(|c| takes.contains(*c)))
                .map(|at| at + 1)
                .collect(),
            Self::Both(one, other) => other.ends(text, &one.ends(text, starts)),
            Self::Either(one, other) => &one.ends(text, starts) | &other.ends(text, starts),
            Self::Repeated(inner, min, max) => {
                let rounds = std::iter::successors(Some(starts.clone()), |from| Some(inner.ends(text, from)));
                rounds.take(max.unwrap_or(text.len() + 1) + 1).skip(*min).flatten().collect()
            }
        }
    }
}

#[test]
fn fuzz_regular_expressions_match_whole_texts_and_broken_ones_say_so() {
    const PIECES: [&str; 14] =
        ["(", ")", ")|(", "|", "[", "\\", "*", "{999}", "(?x)#", "(?m)", "(?-s)", "$", "(?=a)", r"\1"];
    let (mut matched, mut broken) = (0, 0);
    fuzz(2_000, |rng| {
        let expression = Expression::random(rng, 3);
        let pattern = Pattern::new(expression.written());
        let changed = Pattern::new(rng.mutated(pattern.as_str(), &PIECES));
        for _ in 0..5 {
            let chars = rng.some(&ALPHABET, 4);
            let (expected, text) =
                (expression.ends(&chars, &[0].into()).contains(&chars.len()), String::from_iter(&chars));
            assert_eq!(pattern.matches(&text), Some(expected), "{pattern:?} on {text:?}");
            assert_eq!(changed.matches(&text).is_some(), changed.check().is_ok(), "{changed:?}");
            matched += usize::from(expected);
        }
        broken += usize::from(changed.check().is_err());
    });
    assert!(matched > 500 && broken > 500, "{matched} matched, {broken} were broken");
}

/// Writes `units` millionths in one of the many ways that JSON has.
fn written(rng: &mut Rng, units: i128) -> String {
    let (zeros, point) = (rng.below(4), rng.below(9));
    let digits = format!("{:0>width$}{}", units.abs(), "0".repeat(zeros), width = point + 1);
    let (whole, fraction) = digits.split_at(digits.len() - point);
    let whole = Some(whole.trim_start_matches('0')).filter(|whole| !whole.is_empty()).unwrap_or("0");
    let exponent = match point as i32 - zeros as i32 - 6 {
        0 => String::new(),
        exponent => format!("{}{exponent:+}", rng.pick(&["e", "E"])),
    };
    format!(
        "{}{whole}{}{fraction}{exponent}",
        if units < 0 { "-" } else { "" },
        if point == 0 { "" } else { "." }
    )
}

/// With up to 24 digits, of which floating point would keep 16.
#[test]
fn fuzz_numbers_are_compared_exactly_however_they_are_written() {
    fuzz(2_000, |rng| {
        let bound = i128::from(rng.next() as i64 >> rng.below(64)) * rng.pick(&[1, 1, 99_991]);
        let value = bound + rng.pick(&[-1, 0, 1]);
        let text = Some(written(rng, bound));
        let (condition, holds) = match rng.below(3) {
            0 => (ArgumentCondition { min: text, ..field("/n") }, value >= bound),
            1 => (ArgumentCondition { max: text, ..field("/n") }, value <= bound),
            _ => (ArgumentCondition { equals: text, ..field("/n") }, value == bound),
        };
        let arguments = format!(r#"{{"n":{}}}"#, written(rng, value));
        let found = ann_calls(&World::of_ann([on([condition.clone()])]).compiled(), &arguments);
        assert_eq!(
            found,
            holds.then_some(()).ok_or(Reason::ArgumentNotAllowed),
            "{condition} on {arguments}"
        );
    });
}

/// Whether floating point keeps every number of the text apart, and all its escapes are characters.
fn oracle_can_read(text: &str) -> bool {
    let is_long = |run: &str| run.len() > 7;
    let has_far_exponent = text
        .split(['e', 'E'])
        .skip(1)
        .any(|rest| rest.trim_start_matches(['+', '-']).chars().take_while(char::is_ascii_digit).count() > 1);
    !(text.split(|c: char| !c.is_ascii_digit()).any(is_long) || has_far_exponent || text.contains(r"\ud"))
}

#[test]
fn fuzz_arguments_are_read_as_a_whole_parser_reads_them() {
    const PIECES: [&str; 24] = [
        "\"",
        "\\",
        ",",
        ":",
        "{",
        "}",
        "[",
        "]",
        " ",
        "\n",
        "\0",
        "\u{feff}",
        "-",
        ".",
        "0",
        "e",
        "null",
        "ſ",
        r"\u0000",
        r"\ud800",
        "1e400",
        "99999999999999999999999999999999",
        r#""n":5,"#,
        r#""Path":"a","#,
    ];
    let (mut allowed, mut broken) = (0, 0);
    fuzz(1_500, |rng| {
        let condition = ArgumentCondition { tools: None, ..random_argument_condition(rng) };
        let role = World::of_ann([on([condition.clone()])]).compiled();
        let rule = World::of_ann([None]).denying(on([condition.clone()])).compiled();
        for _ in 0..10 {
            let sample = random_arguments(rng);
            let text = rng.mutated(&sample, &PIECES);
            let found = ann_calls(&role, &text);
            if serde_json::from_str::<IgnoredAny>(&text).is_err() {
                assert_eq!(found, Err(Reason::ArgumentMissing), "{condition} on {text}");
                broken += 1;
            } else if oracle_can_read(&text) {
                assert_eq!(found, check(&condition, &read(&text)), "{condition} on {text}");
            }
            let opposite = match found {
                Ok(()) => Err(Reason::ExplicitDeny),
                Err(Reason::ArgumentNotAllowed) => Ok(()),
                unreadable => unreadable,
            };
            assert_eq!(ann_calls(&rule, &text), opposite, "{condition} on {text}");
            allowed += usize::from(found.is_ok());
        }
    });
    assert!(allowed > 500 && broken > 500, "{allowed} were allowed, {broken} no JSON");
}

fn allows_arguments(world: &World, arguments: &Arguments<'_>) -> bool {
    as_ann("", |request| {
        let mut context = request.context;
        context.call.arguments = Some(arguments);
        world.compiled().decide(&Request { context, ..request }).is_allow()
    })
}

#[test]
fn recorded_results_repeat_a_decision_and_allow_no_more_than_the_arguments() {
    let mut allowed = 0;
    fuzz(500, |rng| {
        let conditions = [random_argument_condition(rng), random_argument_condition(rng)];
        let [before, after] = [(); 2].map(|()| {
            let when = on([rng.pick(&conditions)]);
            if rng.percent(50) {
                return World::of_ann([when]);
            }
            let mut rule = deny(&acme(), "d", "*", DenySubject::Everyone);
            rule.when = when;
            World { denies: vec![rule], ..World::of_ann([None]) }
        });
        let (text, mut was_allowed) = (random_arguments(rng), false);
        let results = ConditionResults::record(&text, |all| was_allowed = allows_arguments(&before, &all));
        let kept = KeptArguments::Results(results);
        assert_eq!(allows_arguments(&before, &kept.to_arguments()), was_allowed, "{text}");
        let is_allowed = allows_arguments(&after, &Arguments::new(&text));
        assert!(is_allowed || !allows_arguments(&after, &kept.to_arguments()), "{text}");
        allowed += usize::from(was_allowed);
    });
    assert!(allowed >= 20, "{allowed}");
}
