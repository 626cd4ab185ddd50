//! Tests whether a path is inside a directory, by its text alone. Symbolic links are the server's concern.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

use crate::decide::uri::{may_have_unicode, nfkc};

/// The directory of a `within` condition.
#[derive(Clone, Debug)]
pub struct Directory {
    /// The normalized directory under each syntax that a server may apply.
    readings: Vec<(Syntax, Path)>,
}

/// Servers disagree on how to read a path.
#[derive(Clone, Copy, Debug)]
struct Syntax {
    /// Backslashes separate, case is ignored, and so are spaces and dots at the end of a name.
    windows: bool,
    percent_encoded: bool,
    normalizes_unicode: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Path {
    root: Root,
    names: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Root {
    Relative,
    Slash,
    Drive(char),
    Unc,
}

/// Longer paths are not read. Units: bytes.
const PATH_BYTES_MAX: usize = 32 << 10;

impl Directory {
    /// Returns `None` for an empty text, or one that starts with `~` or leaves its start by `..`.
    pub fn new(text: &str) -> Option<Self> {
        let as_windows =
            Path::read(text, Syntax { windows: true, percent_encoded: false, normalizes_unicode: false })?;
        let is_windows = matches!(as_windows.root, Root::Drive(_) | Root::Unc);
        let syntaxes = [(true, false), (true, true), (false, false), (false, true)];
        let syntaxes = syntaxes.map(|(windows, percent_encoded)| Syntax {
            windows,
            percent_encoded,
            normalizes_unicode: false,
        });
        let readings = syntaxes.into_iter().filter(|syntax| syntax.windows || !is_windows);
        let readings = readings.map(|syntax| Some((syntax, Path::read(text, syntax)?)));
        let mut readings: Vec<_> = readings.collect::<Option<_>>()?;
        let normalized = readings.iter().filter_map(|(syntax, _)| {
            let syntax = Syntax { normalizes_unicode: true, ..*syntax };
            Some((syntax, Path::read(text, syntax)?))
        });
        let normalized: Vec<_> = normalized.collect();
        readings.extend(normalized);
        Some(Self { readings })
    }

    /// The directory contains itself. Returns `None` if the answer depends on the server: its working directory, its home
    /// directory or its syntax.
    pub fn contains(&self, path: &str) -> Option<bool> {
        let readings =
            self.readings.iter().filter(|(syntax, _)| !syntax.normalizes_unicode || may_have_unicode(path));
        let mut answers = readings.map(|(syntax, directory)| {
            let path = Path::read(path, *syntax)?;
            match (directory.root, path.root) {
                (one, other) if one == other => Some(path.names.starts_with(&directory.names)),
                (Root::Drive(_), Root::Drive(_)) => Some(false),
                _ => None,
            }
        });
        let first = answers.next()??;
        answers.all(|answer| answer == Some(first)).then_some(first)
    }
}

impl Path {
    fn read(text: &str, syntax: Syntax) -> Option<Self> {
        (text.len() <= PATH_BYTES_MAX).then_some(())?;
        let mut text = if syntax.percent_encoded {
            percent_decode_str(text).decode_utf8_lossy()
        } else {
            Cow::Borrowed(text)
        };
        if syntax.normalizes_unicode {
            text = nfkc(text.into_owned()).into();
        }
        let is_unc = syntax.windows && text.starts_with(r"\\");
        if syntax.windows {
            text = text.replace('\\', "/").to_lowercase().into();
        }
        // Servers trim white space, expand `~`, and end a path at a NUL.
        if text.is_empty()
            || text.starts_with('~')
            || text.starts_with(char::is_whitespace)
            || text.contains('\0')
        {
            return None;
        }
        let text = match text.strip_prefix("file://").filter(|rest| rest.starts_with('/')) {
            // URL parsers end the path at `?` and `#`, and drop tabs and line breaks.
            Some(path) if path.contains(['?', '#', '\t', '\r', '\n']) => return None,
            Some(path) => {
                path.get(1..).filter(|rest| syntax.windows && drive(rest).is_some()).unwrap_or(path)
            }
            None => &text,
        };
        let (root, rest) = match drive(text).filter(|_| syntax.windows) {
            Some((letter, rest)) => (Root::Drive(letter), rest),
            // A device path is another name of a drive or a share.
            None if is_unc && (text.starts_with("//?/") || text.starts_with("//./")) => return None,
            None if is_unc => (Root::Unc, text),
            None if text.starts_with('/') => (Root::Slash, text),
            None => (Root::Relative, text),
        };
        let mut names = Vec::new();
        for name in rest.split('/') {
            match if syntax.windows { name.trim_end() } else { name } {
                "" | "." => {}
                // Windows stays inside the share, and other software leaves it.
                ".." if root == Root::Unc && names.len() <= 2 => return None,
                ".." if names.pop().is_none() && root == Root::Relative => return None,
                ".." => {}
                name if syntax.windows => names.push(name.trim_end_matches(['.', ' ']).to_owned()),
                name => names.push(name.to_owned()),
            }
        }
        Some(Self { root, names })
    }
}

/// Splits `c:/rest`.
fn drive(text: &str) -> Option<(char, &str)> {
    let letter = text.chars().next().filter(char::is_ascii_alphabetic)?;
    Some((letter, text.get(1..)?.strip_prefix(":/")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_all(directory: &str, paths: &[&str], expected: Option<bool>) {
        for path in paths {
            assert_eq!(Directory::new(directory).unwrap().contains(path), expected, "{path} in {directory}");
        }
    }

    #[test]
    fn paths_are_normalized() {
        let inside = [
            "/srv/open",
            "/srv/open/Übersicht 2026.txt",
            "/srv//open/./a",
            "/srv/x/../open/100%",
            "/../srv/open/a",
        ];
        assert_all("/srv/open/", &inside, Some(true));
        assert_all("/srv/open", &["file:///srv/open/a%20b", "/srv/open/a..b", r"/srv/open/a\b"], Some(true));
        assert_all("/srv/open/", &["/srv/open/../other/b", "/srv/opened", "/srv/open/..", "/"], Some(false));
        assert_all("/", &["/etc/../.."], Some(true));
    }

    #[test]
    fn paths_that_servers_read_differently_are_ambiguous() {
        let ambiguous = [
            "open/a",
            "~/a",
            "",
            " /srv/open/a",
            "/srv/OPEN/a",
            "/srv/open./a",
            "/srv/open/%2e%2e/other",
            r"/srv/open/..\other",
            "/srv/open/.. /other",
            "/srv/other\0/../open/a",
        ];
        assert_all("/srv/open", &ambiguous, None);
        assert_all("/srv/Löhne", &["/srv/Lo\u{308}hne/a", "/srv/Löhne/\u{2025}/a"], None);
        assert_all("/srv/Löhne", &["/srv/Löhne/Ma\u{308}rz"], Some(true));
    }

    #[test]
    fn relative_and_windows_directories() {
        assert_all("docs/public", &["docs/public/a.md", "./docs/public"], Some(true));
        assert_all("docs/public", &["docs/public/../a.md"], Some(false));
        assert_all("docs/public", &["/docs/public/a", "../x/docs/public/a"], None);
        assert_all(r"C:\Data", &[r"c:\data\a", "C:/Data/b/../a"], Some(true));
        assert_all(r"C:\Data", &[r"C:\Data\..\Windows", r"D:\Data\a"], Some(false));
        assert_all(r"C:\Data", &[r"\\?\C:\Data\a", r"\Data\a", "C:Data"], None);
        assert!(["", "~/a", "../a"].into_iter().all(|text| Directory::new(text).is_none()));
    }

    #[test]
    fn length_is_bounded_on_both_sides() {
        let path = |bytes: usize| format!("/a/{}", "b".repeat(bytes - 3));
        assert_all("/a", &[&path(PATH_BYTES_MAX)], Some(true));
        assert_all("/a", &[&path(PATH_BYTES_MAX + 1)], None);
    }
}
