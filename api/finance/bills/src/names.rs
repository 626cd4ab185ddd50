//! Finds the recorded model that an item of a bill stands for.

use std::collections::{BTreeMap, BTreeSet};

use crate::compare::Recorded;
use crate::item::Item;
use crate::table::{key, words};

/// Words for the kind of token, the deployment, the region and the vendor. They do not tell models apart.
const QUALIFIERS: &str = "input inp inpt in output outp outpt opt out cache cached cchd cd read write token tokens count units \
                          batch global glbl gl regional regnl rgnl data zone dzone dz cross region geo standard usage us eu \
                          apac amazon aws bedrock edition azure openai anthropic meta cohere instruct latest 1k 1m 5m 1h v1 shortco longco pp wr";

pub(crate) struct Models<'a> {
    by_name: BTreeMap<String, &'a str>,
    mapped: BTreeSet<String>,
    signatures: Vec<(Signature, &'a str)>,
}

impl<'a> Models<'a> {
    pub(crate) fn new(recorded: &'a [Recorded], provider: &str, mapped: &'a [(String, String)]) -> Self {
        let signatures = recorded.iter().flat_map(|one| {
            one.answered_models
                .iter()
                .chain([&one.model])
                .map(|name| (Signature::of(name), one.model.as_str()))
        });
        Self {
            by_name: models_by_name(recorded, provider, mapped),
            mapped: mapped.iter().map(|(name, _)| normalized(name)).collect(),
            signatures: signatures.filter(|(signature, _)| !signature.letters.is_empty()).collect(),
        }
    }

    pub(crate) fn named(&self, name: &str) -> Option<&'a str> {
        self.by_name.get(&normalized(name)).copied()
    }

    pub(crate) fn of(&self, item: &Item) -> Option<&'a str> {
        let mapped = item.names.iter().filter(|name| self.mapped.contains(&normalized(name)));
        // Azure files the meters of many models under one family, such as `Azure OpenAI GPT5`.
        let is_family = |name: &str| {
            name.trim().strip_prefix("Azure OpenAI ").is_some_and(|rest| !rest.contains([' ', '-', '.']))
        };
        let by_name = |name: &String| {
            let exact = readings(name).into_iter().find_map(|reading| self.named(reading));
            let parts =
                [" - ", " for ", " in "].iter().fold(name.clone(), |name, word| name.replace(word, "|"));
            let similar = || {
                parts.split(['|', ',']).filter(|part| !is_family(part)).find_map(|part| self.similar(part))
            };
            let model = exact.or_else(similar)?;
            (!self.is_other_model(name, model)).then_some(model)
        };
        mapped.filter_map(|name| self.named(name)).chain(item.names.iter().filter_map(by_name)).next()
    }

    /// Whether the name is that of another release than any that was recorded, or of the model's `instruct` sibling.
    fn is_other_model(&self, name: &str, model: &str) -> bool {
        let known = || self.signatures.iter().filter(|(_, of)| *of == model).map(|(signature, _)| signature);
        let wanted = Signature::of(readings(name)[1]);
        let is_other_release = wanted.version.is_some()
            && known().any(|one| one.version.is_some())
            && known().all(|one| one.version != wanted.version);
        let is_sibling =
            wanted.is_instruct && wanted.letters.contains("gpt") && known().all(|one| !one.is_instruct);
        (is_other_release || is_sibling)
            && known().next().is_some()
            && !self.mapped.contains(&normalized(readings(name)[1]))
    }

    /// Returns the model with the same signature, unless several have it.
    fn similar(&self, name: &str) -> Option<&'a str> {
        let wanted = Signature::of(name);
        let with = |is_version: &dyn Fn(&Option<String>) -> bool| -> BTreeSet<&'a str> {
            let is_same = |one: &Signature| {
                one.letters == wanted.letters && one.numbers == wanted.numbers && is_version(&one.version)
            };
            self.signatures.iter().filter(|(one, _)| is_same(one)).map(|(_, model)| *model).collect()
        };
        let same = with(&|version| *version == wanted.version);
        let found = if same.is_empty() {
            with(&|version| version.is_none() || wanted.version.is_none())
        } else {
            same
        };
        found.first().copied().filter(|_| found.len() == 1)
    }
}

/// What stays the same when a provider writes `maker.big-3-5-pro-20261120-v1:0` as `USE1-BigPro3.5-input-tokens`.
#[derive(Default)]
struct Signature {
    letters: BTreeSet<String>,
    numbers: Vec<String>,
    /// The month and day of its release.
    version: Option<String>,
    is_instruct: bool,
}

impl Signature {
    fn of(name: &str) -> Self {
        let is_qualifier = |word: &str| QUALIFIERS.split(' ').any(|known| known.eq_ignore_ascii_case(word));
        let name = without_region(name.trim());
        let parts = name.strip_suffix(":0").unwrap_or(name).split(|c: char| !c.is_alphanumeric());
        let mut words = parts
            .filter(|part| !is_qualifier(part))
            .flat_map(words)
            .filter(|word| !is_qualifier(word))
            .peekable();
        let mut signature =
            Self { is_instruct: name.to_ascii_lowercase().contains("instruct"), ..Self::default() };
        while let Some(word) = words.next() {
            match word.len() {
                _ if !word.starts_with(|c: char| c.is_ascii_digit()) => signature.letters.extend([word]),
                4 if word.starts_with("20") => {
                    let is_part =
                        |part: &String| part.len() == 2 && part.starts_with(|c: char| c.is_ascii_digit());
                    signature.version = Some(std::iter::from_fn(|| words.next_if(is_part)).collect());
                }
                4 => signature.version = Some(word),
                8 => signature.version = word.get(4..).map(str::to_owned),
                _ => signature.numbers.push(word),
            }
        }
        signature
    }
}

/// Removes the region from a usage type of AWS, such as `USE1-` or `APN2-`.
fn without_region(name: &str) -> &str {
    let is_region = |code: &str| {
        matches!(code.as_bytes(), [_, _, b'A'..=b'Z', b'1'..=b'9'])
            && ["US", "UG", "EU", "AP", "CA", "SA", "ME", "AF", "IL", "MX"]
                .iter()
                .any(|area| code.starts_with(area))
    };
    name.split_once('-').filter(|(code, _)| is_region(code)).map_or(name, |(_, rest)| rest)
}

/// Ignores case and the kind of separator, so that `Big Model 4.1` is `big-model-4-1`, but not `big-model-41`.
fn normalized(name: &str) -> String {
    let words = name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    words.map(key).collect::<Vec<_>>().join("-")
}

/// Returns the model that each name stands for. Of several, the last to be added here counts.
fn models_by_name<'a>(
    recorded: &'a [Recorded],
    provider: &str,
    mapped: &'a [(String, String)],
) -> BTreeMap<String, &'a str> {
    let mut models = BTreeMap::new();
    for one in recorded {
        let tool = one.model.split_once("__").map(|(_, tool)| tool);
        let aliases = one.answered_models.iter().map(String::as_str).chain([undated(&one.model)]).chain(tool);
        models.extend(aliases.map(|name| (normalized(name), one.model.as_str())));
    }
    for one in recorded {
        let names = [format!("{provider}/{}", one.model), one.model.clone()];
        models.extend(names.map(|name| (normalized(&name), one.model.as_str())));
    }
    for (name, model) in mapped {
        let known = models.get(&normalized(model)).copied();
        models.insert(normalized(name), known.unwrap_or(model));
    }
    models
}

/// Returns what may be the model in a bill's name, the most exact first: `big-2026-08-06, input` is also `big`.
fn readings(name: &str) -> [&str; 3] {
    let model = [",", " (", " - "]
        .iter()
        .filter_map(|separator| name.split(*separator).next())
        .min_by_key(|part| part.len());
    let model = model.unwrap_or(name).trim();
    [name, model, undated(model)]
}

/// Removes the date of a model's version from the end of its name.
fn undated(name: &str) -> &str {
    let without = |pattern: &str| {
        let (model, end) = name.split_at_checked(name.len().checked_sub(pattern.len())?)?;
        let fits = |(c, wanted): (char, char)| if wanted == 'N' { c.is_ascii_digit() } else { c == wanted };
        end.chars().zip(pattern.chars()).all(fits).then_some(model)
    };
    ["-20NN-NN-NN", "-20NNNNNN", "@20NNNNNN"].into_iter().find_map(without).unwrap_or(name)
}
