//! A value of the other product's file, split into what stands there and what is filled in from elsewhere.

/// How a product refers to values outside its file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// `${NAME}` and `${NAME:-default}`.
    Braces,
    /// Also `$NAME`.
    Shell,
    /// `${env:NAME}`, `${input:id}`, and the editor's own, such as `${workspaceFolder}`.
    Editor,
    /// `os.environ/NAME` as the whole value.
    Environ,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Piece {
    Plain(String),
    /// Stands in the file, and must not stand in the records.
    Secret(String),
    /// An environment variable. `hides_default`: it had a default that may be a secret.
    Variable {
        name: String,
        default: Option<String>,
        hides_default: bool,
    },
    /// Is not in the file. With a `key`, all servers share it.
    Asked {
        key: Option<String>,
        what: String,
    },
}

#[derive(Clone, PartialEq, Eq, Default)]
pub(super) struct Text(pub(super) Vec<Piece>);

impl Text {
    pub(super) fn plain(text: &str) -> Self {
        let mut out = Self::default();
        out.push_plain(text);
        out
    }

    pub(super) fn asked(what: impl Into<String>) -> Self {
        Self(vec![Piece::Asked { key: None, what: what.into() }])
    }

    pub(super) fn read(text: &str, dialect: Dialect) -> Self {
        if dialect == Dialect::Environ {
            return match text.strip_prefix("os.environ/") {
                Some(name) => Self(vec![variable(name).unwrap_or_else(|| outside(name, "the variable"))]),
                None => Self::plain(text),
            };
        }
        let (mut out, mut rest) = (Self::default(), text);
        // Without it, each `${` of a long text would be searched to the end.
        let last_brace = text.rfind('}').map_or(usize::MAX, |at| text.len() - at);
        while let Some((before, after)) = rest.split_once('$') {
            out.push_plain(before);
            let braced = after.strip_prefix('{').filter(|inner| inner.len() >= last_brace);
            let found = match braced.and_then(|inner| inner.split_once('}')) {
                Some((inner, after)) => reference(inner, dialect).map(|piece| (piece, after)),
                None if dialect == Dialect::Shell => {
                    let (name, after) = after.split_at(after.find(|c| !is_in_name(c)).unwrap_or(after.len()));
                    variable(name).map(|piece| (piece, after))
                }
                None => None,
            };
            let (piece, after) = found.unwrap_or((Piece::Plain("$".to_owned()), after));
            out.push(piece);
            rest = after;
        }
        out.push_plain(rest);
        out
    }

    pub(super) fn push(&mut self, piece: Piece) {
        match (self.0.last_mut(), piece) {
            (_, Piece::Plain(text)) if text.is_empty() => {}
            (Some(Piece::Plain(last)), Piece::Plain(text)) => last.push_str(&text),
            (_, piece) => self.0.push(piece),
        }
    }

    pub(super) fn push_plain(&mut self, text: &str) {
        self.push(Piece::Plain(text.to_owned()));
    }

    pub(super) fn then(mut self, more: Self) -> Self {
        more.0.into_iter().for_each(|piece| self.push(piece));
        self
    }

    /// The text, if all of it stands in the file.
    pub(super) fn literal(&self) -> Option<&str> {
        match self.0.as_slice() {
            [] => Some(""),
            [Piece::Plain(text)] => Some(text),
            _ => None,
        }
    }

    /// The text as far as the file defines it, with `x` for each unknown part.
    pub(super) fn shape(&self) -> String {
        let parts = self.0.iter().map(|piece| match piece {
            Piece::Plain(text) | Piece::Secret(text) | Piece::Variable { default: Some(text), .. } => {
                text.as_str()
            }
            Piece::Variable { .. } | Piece::Asked { .. } => "x",
        });
        parts.collect()
    }

    /// Whether the file's own text could form a secret reference, whichever of its variables are set or empty.
    pub(super) fn may_reference_secret(&self) -> bool {
        let shape = self.shape();
        ["${vault:", "${aws:"].into_iter().any(|opening| {
            if self.0.len() == 1 {
                return shape.contains(opening);
            }
            let mut letters = shape.chars();
            opening.chars().all(|wanted| letters.any(|letter| letter == wanted))
        })
    }

    /// Splits at a separator that comes before any variable.
    pub(super) fn split_once(&self, separator: char) -> Option<(&str, Self)> {
        let (Piece::Plain(first), rest) = self.0.split_first()? else { return None };
        let (head, tail) = first.split_once(separator)?;
        Some((head, Self::plain(tail).then(Self(rest.to_vec()))))
    }

    /// The value of `Authorization`: the credentials after `scheme`, unless they begin with it.
    pub(super) fn with_scheme(self, scheme: &str) -> Self {
        let has_it = self.split_once(' ').is_some_and(|(first, _)| first.eq_ignore_ascii_case(scheme));
        if has_it { self } else { Self::plain(&format!("{scheme} ")).then(self) }
    }
}

pub(super) fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

fn variable(text: &str) -> Option<Piece> {
    let (name, default) = text.split_once(":-").map_or((text, None), |(name, default)| (name, Some(default)));
    let is_name = name.starts_with(|c: char| !c.is_ascii_digit()) && name.chars().all(is_in_name);
    let (name, default) = (name.to_owned(), default.map(str::to_owned));
    is_name.then_some(Piece::Variable { name, default, hides_default: false })
}

fn outside(name: &str, kind: &str) -> Piece {
    Piece::Asked { key: Some(name.to_owned()), what: format!("{kind} {name}") }
}

fn reference(inner: &str, dialect: Dialect) -> Option<Piece> {
    if dialect != Dialect::Editor {
        return variable(inner);
    }
    match inner.split_once(':') {
        Some(("env", name)) => variable(name),
        Some(("input", id)) => Some(outside(id, "the input")),
        Some(("config" | "command" | "workspaceFolder", _)) => Some(outside(inner, "the editor's")),
        None if inner == "/" || inner == "pathSeparator" => Some(Piece::Plain("/".to_owned())),
        None if inner.starts_with(|c: char| c.is_ascii_lowercase())
            && inner.chars().all(char::is_alphabetic) =>
        {
            Some(outside(inner, "the editor's"))
        }
        _ => variable(inner),
    }
}

#[cfg(test)]
mod tests {
    use super::super::found::{ImportedConfig, Server};
    use super::super::upstream::prepare;
    use super::*;

    #[test]
    fn imported_file_cannot_reference_secrets() {
        for text in ["Bearer ${vault:a/b#c}", "${A:-$}{aws:a}", "${A:-$}${EMPTY}{a${B:-w}s:a}"] {
            let headers = vec![("Key".to_owned(), Text::read(text, Dialect::Braces))];
            let refused =
                prepare(&mut Server { headers, ..Server::default() }, &mut ImportedConfig::default());
            assert!(refused.unwrap_err().contains("secret reference"), "{text}");
        }
        for text in ["${aws:-x}", "arn:aws:${A}", "$5 {aws:a}"] {
            assert!(!Text::read(text, Dialect::Braces).may_reference_secret(), "{text}");
        }
    }
}
