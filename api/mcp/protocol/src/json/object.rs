//! A JSON object whose members are raw text. Members are changed by name, and all others keep their text and order.

use std::borrow::Cow;

use bytestring::ByteString;
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::value::{RawValue, to_raw_value};

use crate::json::line::{Line, LineWriter};
use crate::json::members::{BadObject, split};
use crate::json::outline::Outline;

/// An object with unique member names. An object that names a member twice is refused, because the gateway and an
/// upstream could read it differently. Its members, and its clones, share the text that it was read from.
#[derive(Clone, Debug, Default)]
pub struct RawObject {
    pub(super) members: Vec<Member>,
}

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(crate) name: ByteString,
    /// Valid JSON.
    pub(super) text: ByteString,
    /// The members of `text`, if they were parsed along with it.
    pub(crate) object: Option<RawObject>,
    pub(super) outline: Outline,
}

impl RawObject {
    pub fn parse(text: impl Into<ByteString>) -> Result<Self, BadObject> {
        split(&text.into())
    }

    pub fn of(value: &RawValue) -> Option<Self> {
        Self::parse(value.get()).ok()
    }

    #[inline]
    fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| &*member.name == name)
    }

    /// The JSON text of a member. Unlike [`RawObject::get`] this does not go through it again.
    #[inline]
    pub fn source(&self, name: &str) -> Option<&str> {
        self.member(name).map(|member| &*member.text)
    }

    /// Returns the same without a copy, and for longer.
    pub fn shared(&self, name: &str) -> Option<ByteString> {
        self.member(name).map(|member| member.text.clone())
    }

    pub(crate) fn outline(&self, name: &str) -> Outline {
        self.member(name).map(|member| member.outline).unwrap_or_default()
    }

    pub fn get(&self, name: &str) -> Option<&RawValue> {
        serde_json::from_str(self.source(name)?).ok()
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.members.iter().map(|member| &*member.name)
    }

    /// The name and JSON text of each member.
    pub(crate) fn sources(&self) -> impl Iterator<Item = (&str, &str)> {
        self.members.iter().map(|member| (&*member.name, &*member.text))
    }

    /// The values that are strings.
    pub(crate) fn texts(&self) -> impl Iterator<Item = String> {
        self.members.iter().filter_map(|member| unquote(&member.text))
    }

    /// The values that are objects.
    pub(crate) fn objects(&self) -> impl Iterator<Item = Self> {
        self.members.iter().filter_map(|member| split(&member.text).ok())
    }

    /// The member `name` if it is a string.
    pub fn text(&self, name: &str) -> Option<String> {
        unquote(self.source(name)?)
    }

    pub fn object(&self, name: &str) -> Option<Self> {
        let member = self.member(name)?;
        member.object.clone().or_else(|| split(&member.text).ok())
    }

    /// The `params` or `result` of a message as it was read, without a clone.
    #[inline]
    pub fn inner(&self, name: &str) -> Option<&Self> {
        self.member(name)?.object.as_ref()
    }

    /// The member `name` with all keys in order, so that equal values have equal texts. `Null` if there is none.
    pub fn sorted(&self, name: &str) -> serde_json::Value {
        // What is too deep or too large a number for a value still differs from all others.
        let read = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| serde_json::Value::from(text));
        let mut value = self.source(name).map(read).unwrap_or_default();
        value.sort_all_objects();
        value
    }

    /// Sets a member of `_meta`.
    pub fn set_meta(&mut self, name: &str, value: Box<RawValue>) {
        self.set("_meta", self.object("_meta").unwrap_or_default().with(name, value).to_raw());
    }

    /// Changes the members of `params` or `result` for those who read them, without writing their text again.
    pub fn read_as(&mut self, name: &str, inner: Self) {
        if let Some(member) = self.members.iter_mut().find(|member| &*member.name == name) {
            member.object = Some(inner);
        }
    }

    /// Returns the same as [`RawObject::object`], for a caller that asks once.
    pub fn take_object(&mut self, name: &str) -> Option<Self> {
        let member = self.members.iter_mut().find(|member| &*member.name == name)?;
        member.object.take().or_else(|| split(&member.text).ok())
    }

    /// The elements of the member `name` if it is an array.
    pub fn array(&self, name: &str) -> Option<Vec<Box<RawValue>>> {
        serde_json::from_str(self.source(name)?).ok()
    }

    #[inline]
    pub fn is_true(&self, name: &str) -> bool {
        self.source(name) == Some("true")
    }

    /// Replaces the member in place, or appends it.
    pub fn set(&mut self, name: &str, value: Box<RawValue>) {
        self.set_json(name, Box::<str>::from(value).into());
    }

    /// Does the same for text that the caller has written as valid JSON.
    pub fn set_json(&mut self, name: &str, text: ByteString) {
        match self.members.iter_mut().find(|member| &*member.name == name) {
            Some(member) => (member.text, member.object, member.outline) = (text, None, Outline::UNKNOWN),
            None => {
                self.members.push(Member { name: name.into(), text, object: None, outline: Outline::UNKNOWN })
            }
        }
    }

    /// Does the same for an array, whose elements are copied once and not parsed again.
    pub fn set_array(&mut self, name: &str, elements: &[Cow<'_, RawValue>]) {
        let mut text =
            String::with_capacity(elements.iter().map(|one| one.get().len() + 1).sum::<usize>() + 2);
        text.push('[');
        for (at, element) in elements.iter().enumerate() {
            text.extend((at > 0).then_some(','));
            text.push_str(element.get());
        }
        text.push(']');
        self.set_json(name, text.into());
    }

    pub fn remove(&mut self, name: &str) {
        self.members.retain(|member| &*member.name != name);
    }

    pub fn with(mut self, name: &str, value: Box<RawValue>) -> Self {
        self.set(name, value);
        self
    }

    /// Returns the size of the object's text, where no name needs an escape. Units: bytes.
    pub fn size(&self) -> usize {
        // A name has quotes, a colon, and a comma or the last bracket beside it.
        self.members.iter().map(|member| member.name.len() + 4 + member.text.len()).sum::<usize>().max(1) + 1
    }

    pub fn to_raw(&self) -> Box<RawValue> {
        raw(self)
    }

    pub fn to_line(&self) -> Line {
        let mut out = LineWriter::for_size(self.size());
        self.write(&mut out, None);
        out.finish()
    }

    /// Returns the line that has `inner` in place of the member `name`.
    pub fn to_line_with(&self, name: &str, inner: &Self) -> Line {
        let mut out = LineWriter::for_size(self.size() + inner.size());
        self.write(&mut out, Some((name, inner)));
        out.finish()
    }

    pub(super) fn write(&self, out: &mut LineWriter, replaced: Option<(&str, &Self)>) {
        out.text.push(b'{');
        for (at, member) in self.members.iter().enumerate() {
            out.text.extend((at > 0).then_some(b','));
            // A text can always be written to memory.
            let _ = serde_json::to_writer(&mut out.text, &*member.name);
            out.text.push(b':');
            match replaced.filter(|(name, _)| *name == &*member.name) {
                Some((_, inner)) => inner.write(out, None),
                None => out.share(&member.text, member.outline.may_have_line_breaks),
            }
        }
        out.text.push(b'}');
    }
}

/// Returns any value as raw text. A value that cannot be serialized becomes `null`; no caller passes one.
pub fn raw<T: Serialize + ?Sized>(value: &T) -> Box<RawValue> {
    to_raw_value(value).unwrap_or_else(|_| RawValue::NULL.to_owned())
}

pub fn string(text: &str) -> Box<RawValue> {
    raw(text)
}

pub fn number(n: u64) -> Box<RawValue> {
    raw(&n)
}

pub fn string_of(value: &RawValue) -> Option<String> {
    unquote(value.get())
}

/// Returns the content of valid JSON that is a string. Most have no escapes, and need no parser.
fn unquote(json: &str) -> Option<String> {
    let content = json.strip_prefix('"')?.strip_suffix('"')?;
    if content.contains('\\') { serde_json::from_str(json).ok() } else { Some(content.to_owned()) }
}

impl Serialize for RawObject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.members.len()))?;
        for Member { name, text, .. } in &self.members {
            let value: &RawValue = serde_json::from_str(text).map_err(serde::ser::Error::custom)?;
            map.serialize_entry(&**name, value)?;
        }
        map.end()
    }
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;

    use serde_json::value::RawValue;

    use super::{RawObject, string};
    use crate::json::line::SHARED_BYTES_MIN;

    #[test]
    fn edits_leave_other_members_unchanged() {
        let mut object =
            RawObject::parse(r#"{"z":1.00e2,"name":"a","x":{"k": [1,  2]},"big":12345678901234567890123}"#)
                .unwrap();
        object.set("name", string("b"));
        assert_eq!(
            object.to_raw().get(),
            r#"{"z":1.00e2,"name":"b","x":{"k": [1,  2]},"big":12345678901234567890123}"#
        );
    }

    #[test]
    fn only_strings_have_a_text() {
        let object =
            RawObject::parse(r#"{"a":"ü","b":"\"\u0041","c":"","d":7,"e":["x"],"f":"\ud800"}"#).unwrap();
        let texts = ["a", "b", "c", "d", "e", "f"].map(|name| object.text(name));
        assert_eq!(
            texts.each_ref().map(Option::as_deref),
            [Some("ü"), Some("\"A"), Some(""), None, None, None]
        );
    }

    #[test]
    fn duplicate_member_is_refused() {
        assert!(RawObject::parse(r#"{"name":"a","n\u0061me":"b"}"#).is_err());
    }

    #[test]
    fn size_is_that_of_the_text() {
        for text in ["{}", r#"{"a":1}"#, r#"{"name":"a","x":{"k": [1,  2]}}"#] {
            assert_eq!(RawObject::parse(text).unwrap().size(), text.len());
        }
    }

    #[test]
    fn large_values_pass_without_a_copy() {
        for (bytes, is_shared) in [(SHARED_BYTES_MIN - 1, false), (SHARED_BYTES_MIN, true)] {
            let text = format!(r#"{{"id":1,"result":{{"content":"{}"}}}}"#, "x".repeat(bytes - 2));
            let (received, whole) = (text.as_bytes().as_ptr_range(), text.clone());
            let mut object = RawObject::parse(text).unwrap();
            let result = object.take_object("result").unwrap();
            let line = object.to_line_with("result", &result);
            assert_eq!(line.clone().pieces().any(|piece| received.contains(&piece.as_ptr())), is_shared);
            assert_eq!((line.len(), line.into_bytes()), (whole.len(), whole.into()));
        }
    }

    #[test]
    fn an_array_keeps_the_text_of_its_elements() {
        let long = format!("\"{}\"", "x".repeat(SHARED_BYTES_MIN));
        for texts in [&[][..], &["1.00e2"], &["{\"a\":\n[]}", "null"], &[&long, "[\r\n]"]] {
            let element = |text: &&str| Cow::Owned(RawValue::from_string((*text).to_owned()).unwrap());
            let mut object = RawObject::default();
            object.set_array("all", &texts.iter().map(element).collect::<Vec<_>>());
            let expected = format!("{{\"all\":[{}]}}", texts.join(",")).replace(['\r', '\n'], " ");
            assert_eq!(object.to_line().into_bytes(), expected);
        }
    }

    #[test]
    fn lines_have_no_line_breaks() {
        let object = RawObject::parse("{\"a\": [1,\r\n2], \"b\": \"x\\ny\"}").unwrap();
        assert_eq!(&object.to_line().into_bytes()[..], br#"{"a":[1,  2],"b":"x\ny"}"#);
    }
}
