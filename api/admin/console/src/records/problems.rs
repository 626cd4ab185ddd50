//! Finds the field of a form that an error of the API is about.

use only1mcp_files::editor::{Control, Draft, Field, join};
use tonic::Status;

use super::kind::RecordKind;
use super::words::{label, lacks_subject, problem_sentence};
use crate::error::{message, metadata};

const REQUIRED: &str = "This field is required.";
const SECRET_MISSING: &str = "Enter the value of each row. A stored secret is kept only while its name and the address that it is sent to stay the same.";

/// Splits a message into the field that it names, which may be empty, and the problem.
pub(crate) fn split_field(message: &str) -> (&str, &str) {
    // Each layer that passes an error on puts its own name for the field in front.
    let (mut named, mut problem) = ("", message);
    while let Some((head, rest)) = problem.split_once(": ").filter(|(head, _)| !head.contains(' ')) {
        (named, problem) = (head, rest);
    }
    (named, problem)
}

/// Returns an error for a place other than its field: `sink: is used by …` becomes `The sink is used by …`.
pub(crate) fn standalone_message(status: &Status) -> String {
    let (kind, name) = (metadata(status, "kind"), metadata(status, "name"));
    match split_field(message(status)) {
        ("", problem) if !name.is_empty() && problem.contains(&format!("{name:?}")) => problem.to_owned(),
        (named, problem) if named.is_empty() || !lacks_subject(problem) => status.message().to_owned(),
        (named, problem) if named == kind => format!("the {} {name:?} {problem}", kind_noun(&kind)),
        (named, problem) => {
            let field = label(&named.rsplit('.').next().unwrap_or_default().replace("_ms", ""));
            let owner = if name.is_empty() { name } else { format!(" of the {} {name:?}", kind_noun(&kind)) };
            format!("{field}{owner} {problem}")
        }
    }
}

/// Returns what people call a record of a kind, as `deny rule`.
pub(crate) fn kind_noun(name: &str) -> String {
    RecordKind::named(name).map_or_else(|| name.replace('_', " "), RecordKind::noun)
}

/// Returns the path of the field that `message` is about, and the problem as a sentence.
pub(super) fn locate(fields: &[Field], draft: &Draft, message: &str) -> Option<(String, String)> {
    let (named, problem) = split_field(message);
    let (named, sentence) = match named {
        "HeaderSecret.value" if problem == "is missing" => ("headers", SECRET_MISSING.to_owned()),
        "EnvironmentVariable.value" if problem == "is missing" => ("env", SECRET_MISSING.to_owned()),
        // Files write an HTTP transport as its URL.
        "url" | "transport.url" if draft.text("transport") == "http" => ("http", problem_sentence(problem)),
        _ => (named, problem_sentence(problem)),
    };
    let mut paths = Vec::new();
    collect_paths(fields, "", draft, &mut paths);
    let path = by_name(&paths, named, draft).or_else(|| by_value(problem, draft))?;
    let is_absent = problem.ends_with("is empty") || problem == "is missing";
    let part = named.rsplit('.').next().unwrap_or_default();
    let is_in_row =
        !path.ends_with(part) && draft.rows(&path).iter().any(|row| draft.has_input(&join(&path, row)));
    Some(match path.as_str() {
        // The id of a grant is derived from these two.
        "id" if !draft.has_input("id") && fields.iter().any(|field| field.name == "role") => {
            match draft.has_input("principal") && !draft.has_input("role") {
                true => ("role".to_owned(), REQUIRED.to_owned()),
                false => (
                    "principal".to_owned(),
                    "Enter the email address or the ID of a person or service account.".to_owned(),
                ),
            }
        }
        _ if is_in_row => (path, format!("{} {problem}.", label(part))),
        _ if is_absent && !draft.has_input(&path) => (path, REQUIRED.to_owned()),
        _ => (path, sentence),
    })
}

/// Collects the paths that can show an error. Of a oneof, only the chosen variant is visible.
fn collect_paths(fields: &[Field], parent: &str, draft: &Draft, paths: &mut Vec<String>) {
    for field in fields {
        let path = join(parent, &field.name);
        match &field.control {
            Control::Group(inner) => collect_paths(inner, &path, draft, paths),
            Control::OneOf { variants, .. } => {
                let chosen = variants
                    .iter()
                    .find(|variant| variant.name == draft.text(&path) && !variant.control.is_bare());
                collect_paths(chosen.map(std::slice::from_ref).unwrap_or_default(), &path, draft, paths);
            }
            Control::Scalar(_) | Control::List { .. } | Control::Map(_) => {}
        }
        paths.push(path);
    }
}

/// Prefers the path that ends in the latest part of `named`, then the one that shares the most parts with it.
fn by_name(paths: &[String], named: &str, draft: &Draft) -> Option<String> {
    let named = named.to_lowercase().replace("_ms", "");
    let parts: Vec<&str> = named.split(['.', '[', ']']).collect();
    let ranked = paths.iter().filter_map(|path| {
        let position = parts.iter().rposition(|part| Some(*part) == path.rsplit('.').next())?;
        let shared = path.split('.').filter(|step| parts.contains(step)).count();
        Some(((position, shared, std::cmp::Reverse(path.matches('.').count()), draft.has_input(path)), path))
    });
    ranked.max_by_key(|(rank, _)| *rank).map(|(_, path)| path.clone())
}

/// For errors such as `there is no role "night"`, finds the field that holds the quoted value.
fn by_value(problem: &str, draft: &Draft) -> Option<String> {
    let quoted = problem.split('"').nth(1).filter(|quoted| !quoted.is_empty())?;
    let holders = draft.iter().filter(|(_, text)| *text == quoted).map(|(path, _)| path);
    // A record may have the same id as the one it refers to.
    holders.max_by_key(|path| (problem.contains(&format!("no {path} ")), *path != "id")).map(str::to_owned)
}
