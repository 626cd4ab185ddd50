//! One event: its bytes, and the fields in them.

use std::borrow::Cow;

use bytes::Bytes;
use memchr::memchr2;

/// One event as it is sent, with the blank line that ends it.
#[derive(Clone, PartialEq, Eq)]
pub struct SseEvent(Bytes);

#[derive(Default)]
pub struct SseFields<'e> {
    pub name: Option<&'e [u8]>,
    /// The `data` lines, joined by line feeds.
    pub data: Option<Cow<'e, [u8]>>,
    pub id: Option<&'e [u8]>,
    pub retry_ms: Option<u64>,
}

impl SseEvent {
    pub fn new(name: Option<&str>, data: &[u8]) -> Self {
        Self::ending_in(name.map(|name| format!("event: {name}\n").into_bytes()).unwrap_or_default(), data)
    }

    pub fn from_bytes(raw: Bytes) -> Self {
        Self(raw)
    }

    pub fn fields(&self) -> SseFields<'_> {
        let mut fields = SseFields::default();
        for line in lines(&self.0) {
            if let Some(part) = field(line, b"data") {
                match &mut fields.data {
                    Some(data) => {
                        data.to_mut().push(b'\n');
                        data.to_mut().extend_from_slice(part);
                    }
                    None => fields.data = Some(Cow::Borrowed(part)),
                }
            } else if let Some(name) = field(line, b"event") {
                fields.name = Some(name);
            } else if let Some(id) = field(line, b"id").filter(|id| !id.contains(&0)) {
                fields.id = Some(id);
            } else if let Some(ms) = field(line, b"retry").filter(|ms| ms.iter().all(u8::is_ascii_digit)) {
                fields.retry_ms = String::from_utf8_lossy(ms).parse().ok().or(fields.retry_ms);
            }
        }
        fields
    }

    pub fn name(&self) -> Option<&str> {
        std::str::from_utf8(self.fields().name?).ok()
    }

    pub fn data(&self) -> Cow<'_, [u8]> {
        self.fields().data.unwrap_or_default()
    }

    /// The same event with other data.
    pub fn with_data(&self, data: &[u8]) -> Self {
        let others = lines(&self.0).filter(|line| !line.is_empty() && field(line, b"data").is_none());
        Self::ending_in(others.flat_map(|line| line.iter().chain(b"\n")).copied().collect(), data)
    }

    pub fn bytes(&self) -> &Bytes {
        &self.0
    }

    pub fn into_bytes(self) -> Bytes {
        self.0
    }

    fn ending_in(mut raw: Vec<u8>, data: &[u8]) -> Self {
        for line in lines(data) {
            raw.extend_from_slice(b"data: ");
            raw.extend_from_slice(line);
            raw.push(b'\n');
        }
        raw.push(b'\n');
        Self(raw.into())
    }
}

/// Leaves out the content.
impl std::fmt::Debug for SseEvent {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "SseEvent({} bytes)", self.0.len())
    }
}

fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = Some(text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text));
    std::iter::from_fn(move || {
        let text = rest?;
        let (line, ending) = text.split_at(memchr2(b'\n', b'\r', text).unwrap_or(text.len()));
        rest = ending.strip_prefix(b"\r\n").or(ending.get(1..));
        Some(line)
    })
}

fn field<'a>(line: &'a [u8], name: &[u8]) -> Option<&'a [u8]> {
    match line.strip_prefix(name)? {
        [b':', b' ', value @ ..] | [b':', value @ ..] | value @ [] => Some(value),
        _ => None,
    }
}
