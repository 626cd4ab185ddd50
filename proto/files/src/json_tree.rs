//! Parses JSON into the tree of a file. YAML's parser would reject some valid JSON: escaped surrogate pairs, long keys,
//! and a line break before a colon.

use std::collections::BTreeMap;

use only1mcp_text::next_json_token;
use serde_json::value::RawValue;

use crate::error::{FileError, Position};
use crate::tree::{DEPTH_MAX, Key, Node, VALUES_MAX, Value};

/// Checks that the text is one or more JSON documents.
/// Errors: the syntax error, in JSON's terms.
pub(crate) fn check(file: &str, text: &str) -> Result<(), FileError> {
    let mut documents = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    documents.try_for_each(|document| document.map(drop)).map_err(|error| {
        let at = Position { line: error.line(), column: error.column().max(1) };
        let message = error.to_string();
        let problem = message.split(" at line ").next().unwrap_or_default();
        FileError { file: file.to_owned(), at, problem: format!("is not valid JSON: {problem}") }
    })
}

/// Returns the documents of a text that has passed [`check`].
pub(crate) fn parse(file: &str, text: &str) -> Result<Vec<Node>, FileError> {
    let mut tokens = Tokens { file, rest: text, at: Position { line: 1, column: 1 }, values: 0 };
    let mut documents = Vec::new();
    while let Some(first) = tokens.next() {
        documents.push(tokens.node(first, 0)?);
    }
    Ok(documents)
}

struct Tokens<'t> {
    file: &'t str,
    rest: &'t str,
    at: Position,
    values: usize,
}

type Token<'t> = (&'t str, Position);

impl<'t> Tokens<'t> {
    /// Skips separators, which the check has verified.
    fn next(&mut self) -> Option<Token<'t>> {
        loop {
            let (token, at) = (Some(next_json_token(self.rest)).filter(|token| !token.is_empty())?, self.at);
            self.rest = self.rest.get(token.len()..)?;
            self.at = match token {
                "\n" => Position { line: at.line + 1, column: 1 },
                _ => Position { column: at.column + token.chars().count(), ..at },
            };
            if !matches!(token, " " | "\t" | "\r" | "\n" | "," | ":") {
                return Some((token, at));
            }
        }
    }

    fn fault(&self, at: Position, problem: String) -> FileError {
        FileError { file: self.file.to_owned(), at, problem }
    }

    fn string(&self, (token, at): Token<'_>) -> Result<String, FileError> {
        serde_json::from_str(token)
            .map_err(|_| self.fault(at, "is not valid JSON: half a surrogate pair".to_owned()))
    }

    fn node(&mut self, (token, at): Token<'t>, depth: usize) -> Result<Node, FileError> {
        self.values += 1;
        if depth > DEPTH_MAX {
            return Err(self.fault(at, format!("is nested more than {DEPTH_MAX} deep")));
        }
        if self.values > VALUES_MAX {
            return Err(self.fault(at, format!("more than {VALUES_MAX} values")));
        }
        let value = match token {
            "null" => Value::Null,
            "[" => {
                let mut items = Vec::new();
                while let Some(first) = self.next().filter(|(token, _)| *token != "]") {
                    items.push(self.node(first, depth + 1)?);
                }
                Value::List(items)
            }
            "{" => Value::Map(self.members(depth)?),
            _ if token.starts_with('"') => Value::Text(self.string((token, at))?),
            _ => return Ok(Node { at, value: Value::Text(token.to_owned()), is_bare: true }),
        };
        Ok(Node::new(at, value))
    }

    fn members(&mut self, depth: usize) -> Result<Vec<(Key, Node)>, FileError> {
        let (mut members, mut seen) = (Vec::new(), BTreeMap::new());
        while let Some(name) = self.next().filter(|(token, _)| *token != "}") {
            let key = Key { at: name.1, text: self.string(name)? };
            if let Some(first) = seen.insert(key.text.clone(), key.at) {
                return Err(self.fault(key.at, format!("{:?} appears twice, first at {first}", key.text)));
            }
            let Some(first) = self.next() else { break };
            members.push((key, self.node(first, depth + 1)?));
        }
        Ok(members)
    }
}
