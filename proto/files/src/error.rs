//! An error in a file, with its position.

use std::fmt;

/// A place in a text, counted from 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Position {
    pub line: usize,
    pub column: usize,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.line, self.column)
    }
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub struct FileError {
    pub file: String,
    /// Zero if the error concerns the whole file.
    pub at: Position,
    pub problem: String,
}

impl FileError {
    pub(crate) fn of_file(file: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { file: file.into(), at: Position::default(), problem: problem.into() }
    }
}

impl fmt::Display for FileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { file, at, problem } = self;
        if at.line == 0 { write!(f, "{file}: {problem}") } else { write!(f, "{file}:{at}: {problem}") }
    }
}
