//! Takes off what clients need around a server and the gateway does not: `cmd /c`, and the bridge `mcp-remote`.

use std::collections::BTreeSet;

use super::found::{ImportedConfig, Server};
use super::text::{Dialect, Piece, Text};

/// The words that may precede `mcp-remote`.
const LAUNCHER_WORDS: [&str; 9] = ["npx", "bunx", "pnpm", "pnpx", "dlx", "-y", "--yes", "-q", "--quiet"];
const BRIDGE_ONLY: &str = "is for the bridge, which the gateway does not need";

pub(super) fn unwrap(server: &mut Server, found: &mut ImportedConfig) -> Result<(), String> {
    split_line(server)?;
    let names: Vec<String> = server.words.iter().map(program_name).collect();
    let has_shell = matches!(names.as_slice(), [cmd, c, _, ..] if cmd == "cmd" && c == "c");
    let mut names = names.into_iter().enumerate().skip(if has_shell { 2 } else { 0 });
    match names.find(|(_, name)| !LAUNCHER_WORDS.contains(&name.as_str())) {
        Some((at, name)) if name == "mcp-remote" || name.starts_with("mcp-remote@") => {
            remote(server, at, found)
        }
        _ if has_shell => {
            server.words.drain(..2);
            found
                .notes
                .push(format!("{}: `cmd /c` is omitted, because nodes do not run on Windows", server.place));
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Cursor takes a whole command line as `command`.
fn split_line(server: &mut Server) -> Result<(), String> {
    let [line] = server.words.as_slice() else { return Ok(()) };
    if line.split_once(' ').is_none_or(|(program, _)| program.contains(['/', '\\'])) {
        return Ok(());
    }
    if line.shape().contains(['"', '\'', '|', '&', ';', '>']) {
        return Err("its command is a shell command line: write it as command and args".to_owned());
    }
    let (mut words, mut word) = (Vec::new(), Text::default());
    for piece in &line.0 {
        let Piece::Plain(plain) = piece else {
            word.push(piece.clone());
            continue;
        };
        for (index, part) in plain.split(' ').enumerate() {
            words.extend((index > 0).then(|| std::mem::take(&mut word)));
            word.push_plain(part);
        }
    }
    server.words = words.into_iter().chain([word]).filter(|word| !word.0.is_empty()).collect();
    Ok(())
}

/// The word without directories and Windows file extensions. A scoped package keeps its scope.
fn program_name(word: &Text) -> String {
    let word = word.shape().to_lowercase();
    let name =
        if word.starts_with('@') { &word } else { word.rsplit(['/', '\\']).next().unwrap_or_default() };
    name.trim_end_matches(".exe").trim_end_matches(".cmd").to_owned()
}

fn remote(server: &mut Server, at: usize, found: &mut ImportedConfig) -> Result<(), String> {
    let (env, mut used) = (std::mem::take(&mut server.env), BTreeSet::new());
    let mut words = std::mem::take(&mut server.words).into_iter().enumerate().skip(at + 1);
    while let Some((index, word)) = words.next() {
        let (shape, place) = (word.shape(), format!("{}.args[{}]", server.place, index - 1));
        match shape.as_str() {
            "--header" => {
                let header = words.next().map(|(_, header)| header).unwrap_or_default();
                let (name, value) = header.split_once(':').ok_or("a --header is not NAME:VALUE")?;
                let mut value = filled(value, &env, &mut used);
                if let Some(Piece::Plain(first)) = value.0.first_mut() {
                    *first = first.trim_start().to_owned();
                }
                server.headers.push((name.trim().to_owned(), Text::default().then(value)));
            }
            "--transport" | "--host" | "--auth-timeout" => {
                words.next();
                found.leave(format!("{place} ({shape})"), BRIDGE_ONLY);
            }
            "--allow-http" | "--debug" | "--silent" => found.leave(format!("{place} ({shape})"), BRIDGE_ONLY),
            _ if server.url.is_none() && !shape.starts_with('-') => {
                server.url = Some(filled(word, &env, &mut used))
            }
            // The port for the end of a login.
            _ if shape.parse::<u16>().is_ok() => found.leave(place, BRIDGE_ONLY),
            _ => found.hold(server, place, "is for the bridge, and may restrict the server"),
        }
    }
    for (name, _) in env.iter().filter(|(name, _)| !used.contains(name)) {
        found.leave(format!("{}.env.{name}", server.place), BRIDGE_ONLY);
    }
    server.url.as_ref().ok_or("mcp-remote has no URL argument")?;
    found.notes.push(format!("{}: the gateway connects directly, without mcp-remote", server.place));
    Ok(())
}

/// The bridge fills `${NAME}` from its own environment.
fn filled(text: Text, env: &[(String, Text)], used: &mut BTreeSet<String>) -> Text {
    let pieces = text.0.into_iter().flat_map(|piece| match piece {
        Piece::Plain(plain) => Text::read(&plain, Dialect::Braces).0,
        other => vec![other],
    });
    pieces.fold(Text::default(), |out, piece| {
        let is_it = |known: &str| matches!(&piece, Piece::Variable { name, .. } if name == known);
        match env.iter().find(|(name, _)| is_it(name)) {
            Some((name, value)) => {
                used.insert(name.clone());
                out.then(value.clone())
            }
            None => out.then(Text(vec![piece])),
        }
    })
}
