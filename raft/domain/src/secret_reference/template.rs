//! The text of a secret with references, such as `Bearer ${vault:secret/acme/github#token}`.
//!
//! A record stores that text behind a marker, so a stored literal is never read as a reference, whatever it looks like.

use std::fmt;

/// No header or environment variable can carry its zero bytes, and older feature levels refuse them.
const MARKER: &str = "\0only1mcp secret reference\0";
/// Source: the longest name in AWS Secrets Manager.
const PATH_BYTES_MAX: usize = 512;
const TEMPLATE_BYTES_MAX: usize = 1_024;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Manager {
    Vault,
    Aws,
}

impl Manager {
    pub fn name(self) -> &'static str {
        match self {
            Self::Vault => "vault",
            Self::Aws => "aws",
        }
    }

    fn strip(text: &str) -> Option<(Self, &str)> {
        [Self::Vault, Self::Aws]
            .into_iter()
            .find_map(|manager| Some((manager, text.strip_prefix(manager.name())?.strip_prefix(':')?)))
            // `${aws:-x}` is a variable with a default.
            .filter(|(_, rest)| !rest.starts_with('-'))
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Reference {
    pub manager: Manager,
    pub path: String,
    /// A member of the secret's JSON object; empty for the whole secret.
    pub key: String,
}

impl Reference {
    /// Whether a path has only one reading, so that comparing its segments confines it.
    pub fn is_valid_path(path: &str) -> bool {
        let is_segment = |segment: &str| {
            segment.bytes().any(|byte| byte != b'.')
                && segment.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.@+=".contains(&byte))
        };
        path.len() <= PATH_BYTES_MAX && path.split('/').all(is_segment)
    }

    fn parse(manager: Manager, text: &str) -> Result<Self, &'static str> {
        let (path, key) = text.split_once('#').unwrap_or((text, ""));
        if path.starts_with("arn:") {
            return Err("has a reference with an ARN: use the secret's name");
        }
        if !Self::is_valid_path(path) {
            return Err("has a reference with an invalid path: use up to 512 letters, digits and -_.@+=/, \
                        without empty or dot segments");
        }
        if key.is_empty() && (manager == Manager::Vault || text.contains('#')) {
            return Err("has a reference without a key: end it with #KEY");
        }
        if !key.chars().all(|c| matches!(c, ' '..='~') && !"#${".contains(c)) {
            return Err("has a reference with an invalid key: use printable ASCII without #, $ and braces");
        }
        Ok(Self { manager, path: path.to_owned(), key: key.to_owned() })
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.key.is_empty() { "" } else { "#" };
        write!(f, "{}:{}{separator}{}", self.manager.name(), self.path, self.key)
    }
}

/// Literal text and references. It has no `Debug`, because the literal text may be secret.
pub struct Template<'t> {
    written: &'t str,
    /// Each reference with the text before it.
    parts: Vec<(String, Reference)>,
    tail: String,
}

impl<'t> Template<'t> {
    /// Reads what a user wrote. `$${vault:` and `$${aws:` are literal text with one dollar sign.
    /// Errors: the problem, which follows a field's name and quotes nothing.
    pub fn parse(written: &'t str) -> Result<Self, &'static str> {
        let (mut parts, mut tail, mut rest) = (Vec::new(), String::new(), written);
        while let Some((before, after)) = rest.split_once("${") {
            tail += before;
            rest = after;
            match Manager::strip(after) {
                None => tail += "${",
                Some(_) if before.ends_with('$') => tail.push('{'),
                Some((manager, after)) => {
                    let (text, after) =
                        after.split_once('}').ok_or("has a reference without its closing brace")?;
                    parts.push((std::mem::take(&mut tail), Reference::parse(manager, text)?));
                    rest = after;
                }
            }
        }
        tail += rest;
        if is_stored_reference(written) || (!parts.is_empty() && written.contains('\0')) {
            return Err("holds a zero byte");
        }
        if !parts.is_empty() && written.len() > TEMPLATE_BYTES_MAX {
            return Err("has a reference and more than 1,024 bytes: move the text into the secret");
        }
        Ok(Self { written, parts, tail })
    }

    /// Reads a field of a record; `None` if it is literal.
    pub fn from_stored(stored: &'t str) -> Option<Self> {
        Self::parse(stored.strip_prefix(MARKER)?).ok().filter(|template| !template.parts.is_empty())
    }

    pub fn to_stored(&self) -> String {
        if self.parts.is_empty() { self.tail.clone() } else { format!("{MARKER}{}", self.written) }
    }

    /// Returns the written form, unless it has literal text that could be a secret itself.
    pub fn displayable(&self) -> Option<&'t str> {
        let is_public = |text: &String| {
            ["", ":", "bearer", "basic", "token", "apikey"]
                .contains(&text.trim().to_ascii_lowercase().as_str())
        };
        self.parts.iter().map(|(text, _)| text).chain([&self.tail]).all(is_public).then_some(self.written)
    }

    pub fn references(&self) -> impl Iterator<Item = &Reference> {
        self.parts.iter().map(|(_, reference)| reference)
    }

    /// Replaces each reference by its value. Values are not searched for references.
    pub fn fill<V: AsRef<str>, E>(&self, value: impl Fn(&Reference) -> Result<V, E>) -> Result<String, E> {
        let mut filled = String::new();
        for (before, reference) in &self.parts {
            filled += before;
            filled += value(reference)?.as_ref();
        }
        Ok(filled + &self.tail)
    }
}

/// Whether a field of a record holds a reference in place of its value. Such text must never be used as a credential.
pub fn is_stored_reference(text: &str) -> bool {
    text.starts_with(MARKER)
}

/// Whether the text after `${` begins a reference.
pub fn starts_reference(text: &str) -> bool {
    Manager::strip(text).is_some()
}

/// Whether the text has a reference, even a malformed one, in the written or the stored form.
pub fn is_reference(text: &str) -> bool {
    !Template::parse(text).is_ok_and(|template| template.parts.is_empty())
}
