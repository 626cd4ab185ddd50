//! `GET /supportedentities`. The analyzer silently skips an entity that it lacks, as long as it knows another.

use std::collections::BTreeSet;

use http::{Method, Request, Uri};
use only1mcp_domain::model::{Checker, CheckerType};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::document::language;
use crate::check::request;
use crate::error::CheckError;

/// The analyzer's response when it has no recognizer for a request.
const NO_RECOGNIZER: CheckError = CheckError::Status(500);

/// What a checker's record asks for, and its analyzer is not known to find.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SupportGap {
    #[error("has no recognizer for {} in the language {language}", .missing.join(", "))]
    Entities { missing: Vec<String>, language: String },
    #[error("lists no entities for the language {0}")]
    Language(String),
    #[error("did not list its entities at GET /supportedentities: it {0}")]
    Unlisted(Box<CheckError>),
}

/// Returns the request for the analyzer's entities; `None` for another type of checker, or an invalid record.
pub fn support_request(checker: &Checker) -> Option<Request<String>> {
    CheckerType::parse(&checker.r#type).filter(|r#type| *r#type == CheckerType::Presidio)?;
    let url: Uri = checker.url.parse().ok()?;
    let (parent, _) = url.path().trim_end_matches('/').rsplit_once('/').unwrap_or_default();
    let query = url.query().map(|query| format!("{query}&")).unwrap_or_default();
    let language = utf8_percent_encode(language(checker), NON_ALPHANUMERIC);
    let url = format!(
        "{}://{}{parent}/supportedentities?{query}language={language}",
        url.scheme()?,
        url.authority()?
    );
    request(checker, Method::GET, &url, String::new()).ok()
}

impl SupportGap {
    /// Reads the response to [`support_request`]. `None` if the analyzer has all that the record asks for.
    pub fn of(checker: &Checker, response: Result<impl AsRef<[u8]>, CheckError>) -> Option<Self> {
        let language = language(checker).to_owned();
        let listed = response.and_then(|body| {
            serde_json::from_slice::<BTreeSet<String>>(body.as_ref())
                .map_err(|_| CheckError::InvalidResponse("it is not a list of names"))
        });
        match listed {
            Ok(listed) if !listed.is_empty() => {
                let missing =
                    Vec::from_iter(checker.entities.iter().filter(|one| !listed.contains(*one)).cloned());
                (!missing.is_empty()).then_some(Self::Entities { missing, language })
            }
            Err(error) if error != NO_RECOGNIZER => Some(Self::Unlisted(Box::new(error))),
            Ok(_) | Err(_) => Some(Self::Language(language)),
        }
    }

    /// Whether an analysis that succeeded may have skipped an entity. Success proves that one of them is supported.
    pub fn affects_success(&self, checker: &Checker) -> bool {
        matches!(self, Self::Entities { .. }) || checker.entities.len() > 1
    }

    /// Replaces the error of an analysis by this gap, if that is its cause.
    pub fn explain(self, checker: &Checker, error: CheckError) -> CheckError {
        let lacks_all = match &self {
            Self::Entities { missing, .. } => missing.len() == checker.entities.len(),
            Self::Language(_) => true,
            Self::Unlisted(_) => false,
        };
        if lacks_all && error == NO_RECOGNIZER { CheckError::Unsupported(self) } else { error }
    }

    /// Describes the gap and its remedy for an administrator.
    pub fn warning(&self) -> String {
        let advice = match self {
            Self::Entities { .. } => {
                "so such values are not checked: enable the recognizer in Presidio, or correct `entities`"
            }
            Self::Language(_) => {
                "so content is not checked: install its model in Presidio, or correct `language`"
            }
            Self::Unlisted(_) => {
                "so it is unknown which are checked: let the nodes reach that path next to `url`"
            }
        };
        format!("Presidio {self}, {advice}")
    }
}
