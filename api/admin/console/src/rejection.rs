//! Why a form was rejected, and at which of its fields to say so.

use http::StatusCode;
use maud::Markup;
use tonic::Status;

use crate::error::{ConsoleError, message, metadata};
use crate::records::{problem_sentence, split_field};

/// The default is a form that was not rejected.
#[derive(Default)]
pub(crate) struct Rejection {
    pub(crate) status: StatusCode,
    /// For the top of the form, if the error belongs to no field.
    pub(crate) callout: Markup,
    field: &'static str,
    message: String,
}

impl Rejection {
    pub(crate) fn at(field: &'static str, message: impl Into<String>) -> Self {
        Self { status: StatusCode::BAD_REQUEST, field, message: message.into(), ..Self::default() }
    }

    pub(crate) fn above(status: StatusCode, callout: Markup) -> Self {
        Self { status, callout, ..Self::default() }
    }

    /// Places an error of the API. `fields` pairs the API's names of fields, as `FIELD` or `KIND:FIELD`, with the form's.
    /// Errors: the outcome is unknown. The same form must be sent again, so no new one may be shown. INVARIANT: P8
    pub(crate) fn of(status: Status, fields: &[(&str, &'static str)]) -> Result<Self, ConsoleError> {
        let (kind, outer) = (metadata(&status, "kind"), metadata(&status, "field"));
        let (inner, problem) = split_field(message(&status));
        // The API may put the name of the kind or of its message in front.
        let short = inner.split_once('.').map_or(inner, |(_, rest)| rest);
        let names = [outer.as_str(), inner, short].map(|name| [format!("{kind}:{name}"), name.to_owned()]);
        let field = names.iter().flatten().find_map(|named| fields.iter().find(|(name, _)| name == named));
        if let Some((_, field)) = field.filter(|_| !outer.is_empty()) {
            return Ok(Self::at(field, problem_sentence(problem)));
        }
        let error = ConsoleError::from(status);
        if error.status().is_server_error() {
            return Err(error);
        }
        Ok(Self::above(error.status(), error.callout()))
    }

    /// Returns what is wrong with `field`; empty if nothing is.
    pub(crate) fn error(&self, field: &str) -> &str {
        if self.field == field { &self.message } else { "" }
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;
    use tonic_types::{ErrorDetails, StatusExt as _};

    use super::*;

    #[test]
    fn an_error_stands_at_its_field_or_above_the_form() {
        let details =
            ErrorDetails::with_error_info("INVALID", "only1mcp", [("field".to_owned(), "for_ms".to_owned())]);
        let invalid = Status::with_error_details(Code::InvalidArgument, "for_ms: is too long", details);
        let placed = Rejection::of(invalid.clone(), &[("for_ms", "duration")]).unwrap();
        assert_eq!((placed.error("duration"), placed.error("reason")), ("This field is too long.", ""));
        assert!(Rejection::of(invalid, &[]).unwrap().callout.0.contains("is too long"));
        assert!(Rejection::of(Status::deadline_exceeded("unknown"), &[]).is_err());
    }
}
