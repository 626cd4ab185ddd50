//! What the person has entered so far. It travels in the fields of each form, so that nodes keep nothing.
//!
//! The console's own fields begin with an underscore; all others are paths of a [`Draft`].

use maud::Markup;
use only1mcp_files::FileError;
use only1mcp_files::editor::{Draft, Problems, RecordFile, Secrets, read_record};
use only1mcp_proto::admin as pb;

use super::kind::RecordKind;
use super::words::problem_sentence;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::params::Params;
use crate::text::capitalized;

pub(super) const YAML_FIELD: &str = "_yaml";
const SECRET_PREFIX: &str = "_secret.";
/// The fields of one submission, which bound the size of the page that answers it.
pub(super) const FIELDS_MAX: usize = 5_000;
/// A record with more values opens as YAML. Its form would also submit the fields that are empty.
pub(super) const FORM_VALUES_MAX: usize = FIELDS_MAX / 5;
const QUOTED_CHARS_MAX: usize = 80;

pub(super) enum DraftState {
    Form(Draft),
    /// `secrets` were entered in the form. The text names them as variables.
    Yaml {
        text: String,
        secrets: Secrets,
    },
}

impl DraftState {
    pub(super) fn from_form(form: &Params) -> Result<Self, ConsoleError> {
        if form.iter().count() > FIELDS_MAX {
            return Err(ConsoleError::Invalid(format!(
                "The form has more than {FIELDS_MAX} fields. Edit the record as YAML."
            )));
        }
        if !form.iter().any(|(name, _)| name == YAML_FIELD) {
            return Ok(Self::Form(form.iter().filter(|(name, _)| !name.starts_with('_')).collect()));
        }
        let secret = |(name, text): (&str, &str)| {
            Some((name.strip_prefix(SECRET_PREFIX)?.to_owned(), text.to_owned()))
        };
        Ok(Self::Yaml {
            text: form.raw(YAML_FIELD).to_owned(),
            secrets: Secrets(form.iter().filter_map(secret).collect()),
        })
    }

    /// Returns a form, or YAML if a form cannot hold the record exactly.
    pub(super) fn of_record(kind: RecordKind, tenant: &str, record: &pb::Record) -> Self {
        let draft =
            Draft::exactly(kind.spec, tenant, record).filter(|draft| draft.iter().count() <= FORM_VALUES_MAX);
        draft.map_or_else(|| Self::of_file(RecordFile::of_record(kind.spec, tenant, record)), Self::Form)
    }

    fn of_file(file: RecordFile) -> Self {
        Self::Yaml { text: file.yaml(), secrets: file.secrets }
    }

    /// Invalid values are carried over as they are.
    pub(super) fn into_yaml(self, kind: RecordKind, tenant: &str) -> Self {
        match self {
            Self::Form(draft) => Self::of_file(RecordFile::of_draft(kind.spec, tenant, &draft).0),
            yaml @ Self::Yaml { .. } => yaml,
        }
    }

    /// Errors: sentences by the name of their field; the empty name stands for the record.
    pub(super) fn record(&self, kind: RecordKind, tenant: &str) -> Result<pb::Record, Problems> {
        match self {
            Self::Form(draft) => match RecordFile::of_draft(kind.spec, tenant, draft) {
                (file, problems) if problems.is_empty() => file
                    .record()
                    .map_err(|error| Problems::from([(String::new(), capitalized(&error.problem))])),
                (_, problems) => {
                    Err(problems.into_iter().map(|(path, text)| (path, problem_sentence(&text))).collect())
                }
            },
            Self::Yaml { text, secrets } => read_record(kind.spec, tenant, text, secrets)
                .map_err(|error| Problems::from([(YAML_FIELD.to_owned(), yaml_problem(text, &error))])),
        }
    }

    /// Returns the fields from which [`DraftState::from_form`] reads this state.
    pub(super) fn fields(&self) -> Params {
        match self {
            Self::Form(draft) => {
                draft.iter().map(|(path, text)| (path.to_owned(), text.to_owned())).collect()
            }
            Self::Yaml { text, secrets } => {
                let secrets =
                    secrets.0.iter().map(|(name, secret)| (format!("{SECRET_PREFIX}{name}"), secret.clone()));
                secrets.chain([(YAML_FIELD.to_owned(), text.clone())]).collect()
            }
        }
    }

    /// Returns the state for a page that has no editor.
    pub(super) fn hidden_fields(&self, ctx: &Context) -> Markup {
        ctx.carry_all(self.fields().iter())
    }
}

/// A text area has no line numbers, so the line is quoted.
fn yaml_problem(text: &str, error: &FileError) -> String {
    let Some(index) = error.at.line.checked_sub(1) else { return problem_sentence(&error.problem) };
    let line: String =
        text.lines().nth(index).unwrap_or_default().trim().chars().take(QUOTED_CHARS_MAX).collect();
    let quoted = if line.is_empty() { line } else { format!(" ({line})") };
    format!("Line {}{quoted}: {}", error.at.line, error.problem)
}
