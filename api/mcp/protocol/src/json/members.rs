//! Splits the text of an object into its members, in one pass and without a copy.

use bytestring::ByteString;
use only1mcp_content::json::valid_prefix;

use crate::json::object::{Member, RawObject};
use crate::json::outline::Outline;

/// The members of a message that are split in the same pass.
const INNER: [&str; 2] = ["params", "result"];
/// Up to this many members, comparing all pairs is faster than sorting.
const FEW_MEMBERS: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BadObject {
    Syntax,
    /// JSON, but no object with distinct members.
    Shape,
}

pub(super) fn split(text: &ByteString) -> Result<RawObject, BadObject> {
    let mut reader = MemberParser { text, rest: text };
    let object =
        if reader.rest().starts_with('{') { reader.object(&INNER)? } else { reader.value().map(|_| None)? };
    if reader.rest().is_empty() { object.ok_or(BadObject::Shape) } else { Err(BadObject::Syntax) }
}

struct MemberParser<'t> {
    text: &'t ByteString,
    rest: &'t str,
}

impl<'t> MemberParser<'t> {
    /// Skips white space.
    fn rest(&mut self) -> &'t str {
        if self.rest.as_bytes().first().is_some_and(|byte| *byte <= b' ') {
            self.rest = self.rest.trim_start_matches([' ', '\t', '\n', '\r']);
        }
        self.rest
    }

    fn sign(&mut self, sign: char) -> Result<(), BadObject> {
        self.rest = self.rest().strip_prefix(sign).ok_or(BadObject::Syntax)?;
        Ok(())
    }

    fn value(&mut self) -> Result<(&'t str, Outline), BadObject> {
        let mut outline = Outline::default();
        let value = valid_prefix(self.rest(), &mut |seen| outline.add(seen)).ok_or(BadObject::Syntax)?;
        self.rest = self.rest.get(value.len()..).ok_or(BadObject::Syntax)?;
        Ok((value, outline))
    }

    /// `None` for a name whose escapes give no text.
    fn name(&mut self) -> Result<Option<ByteString>, BadObject> {
        let (quoted, _) = self.value()?;
        let plain =
            quoted.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).ok_or(BadObject::Syntax)?;
        if plain.contains('\\') {
            return Ok(serde_json::from_str::<String>(quoted).ok().map(ByteString::from));
        }
        Ok(Some(self.text.slice_ref(plain)))
    }

    /// Reads an object, and those in its members `inner`. `None` if its names are not distinct.
    fn object(&mut self, inner: &[&str]) -> Result<Option<RawObject>, BadObject> {
        let (mut members, mut is_readable) = (Vec::new(), true);
        self.sign('{')?;
        while self.sign('}').is_err() {
            if !members.is_empty() {
                self.sign(',')?;
            }
            let name = self.name()?;
            is_readable &= name.is_some();
            let name = name.unwrap_or_default();
            self.sign(':')?;
            let from = self.rest();
            let is_inner = from.starts_with('{') && inner.contains(&&*name);
            let (object, outline) =
                if is_inner { (self.object(&[])?, Outline::UNKNOWN) } else { (None, self.value()?.1) };
            let text = from.get(..from.len() - self.rest.len()).ok_or(BadObject::Syntax)?;
            members.push(Member { name, text: self.text.slice_ref(text), object, outline });
        }
        Ok((is_readable && has_distinct_names(&members)).then_some(RawObject { members }))
    }
}

fn has_distinct_names(members: &[Member]) -> bool {
    if members.len() <= FEW_MEMBERS {
        let is_first =
            |(at, member): (usize, &Member)| members.iter().take(at).all(|other| other.name != member.name);
        return members.iter().enumerate().all(is_first);
    }
    let mut names: Vec<&str> = members.iter().map(|member| &*member.name).collect();
    names.sort_unstable();
    names.windows(2).all(|pair| pair.first() != pair.last())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::value::RawValue;

    use super::*;

    const SAMPLE: &str =
        r#" {"id":-1.5e3, "p\u0061rams" :{"a":[1,{}],"b" : "ü\"}" } ,"result":{},"n":10,"z":0,"x":null} "#;

    #[test]
    fn duplicate_is_found_among_few_and_many_members() {
        for count in 2..=FEW_MEMBERS + 2 {
            let others: String = (1..count).map(|name| format!("\"{name}\":0,")).collect();
            let ending_in = |name| split(&format!("{{{others}\"{name}\":0}}").into()).err();
            assert_eq!([ending_in(1), ending_in(count)], [Some(BadObject::Shape), None]);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(20_000))]

        /// The gateway and an upstream must never read a message differently.
        #[test]
        fn damaged_texts_are_read_as_serde_json_reads_them(
            edits in prop::collection::vec((0..SAMPLE.len(), 0..4usize, prop::sample::select(
                &["", "{", "}", "[", "]", ",", ":", "\"", "\\", " ", "\n", "\u{c}", "0", "a", "\"a\":1,"][..])), 0..3)
        ) {
            let mut text: Vec<char> = SAMPLE.chars().collect();
            for (at, length, new) in edits {
                text.splice(at.min(text.len())..(at + length).min(text.len()), new.chars());
            }
            let text: String = text.into_iter().collect();
            let found = split(&text.clone().into());
            let is_json = serde_json::from_str::<&RawValue>(&text).is_ok();
            prop_assert_eq!(!matches!(found, Err(BadObject::Syntax)), is_json, "{}", text);
            if let (Ok(mut found), Ok(whole)) = (found, serde_json::from_str::<serde_json::Value>(&text)) {
                let line = match found.take_object("params") {
                    Some(params) => found.to_line_with("params", &params),
                    None => found.to_line(),
                };
                prop_assert_eq!(serde_json::from_slice::<serde_json::Value>(&line.into_bytes()).unwrap(), whole);
            }
        }
    }
}
