//! Converts errors of AWS KMS to [`KeyError`].

use std::error::Error;
use std::fmt::Debug;

use aws_sdk_kms::error::{ProvideErrorMetadata, SdkError};

use crate::aws_access::no_credentials;
use crate::kms_region::KmsRegion;
use crate::provider::KeyError;

pub(crate) const NAME: &str = "AWS KMS";
/// The maximum length of an error's text that is passed on. Units: characters.
const DETAIL_CHARS_MAX: usize = 500;

pub(crate) fn unavailable(detail: String) -> KeyError {
    KeyError::Unavailable { provider: NAME, detail }
}

/// Chooses which error of several places to return: the first `Unavailable`, because that place may recover, otherwise
/// the first error.
pub(crate) fn choose_error(last: Option<KeyError>, new: KeyError) -> Option<KeyError> {
    match last {
        None => Some(new),
        Some(KeyError::Refused { .. } | KeyError::Wrong { .. })
            if matches!(new, KeyError::Unavailable { .. }) =>
        {
            Some(new)
        }
        Some(last) => Some(last),
    }
}

/// Appends `hint` to an error that needs somebody to act.
pub(crate) fn with_hint(error: KeyError, hint: &str) -> KeyError {
    match error {
        KeyError::Refused { provider, detail } => {
            KeyError::Refused { provider, detail: format!("{detail}; {hint}") }
        }
        other => other,
    }
}

/// Converts an error of the SDK. Its own text is not used, because it may contain the whole request.
pub(crate) fn key_error<E, R>(place: &KmsRegion, error: &SdkError<E, R>) -> KeyError
where
    E: ProvideErrorMetadata + Error + 'static,
    R: Debug + 'static,
{
    let detail = |text: String| {
        format!("{}: {}", place.region, text.chars().take(DETAIL_CHARS_MAX).collect::<String>())
    };
    if let SdkError::ServiceError(context) = error {
        let code = context.err().code().unwrap_or("unknown");
        return service_error(
            code,
            detail(format!("{code} {}", context.err().message().unwrap_or_default())),
        );
    }
    if let Some(why) = no_credentials(error) {
        return unavailable(detail(why));
    }
    match error {
        SdkError::TimeoutError(_) => unavailable(detail("no answer in time".into())),
        SdkError::DispatchFailure(failure) if failure.is_timeout() => {
            unavailable(detail("no answer in time".into()))
        }
        SdkError::ResponseError(_) => unavailable(detail("its answer cannot be read".into())),
        SdkError::DispatchFailure(failure) => {
            let mut text = "no connection".to_owned();
            let mut cause = failure.as_connector_error().and_then(|error| error.source());
            while let Some(error) = cause {
                text = format!("{text}: {error}");
                cause = error.source();
            }
            unavailable(detail(text))
        }
        _ => unavailable(detail("no request could be made: are there credentials?".into())),
    }
}

fn service_error(code: &str, detail: String) -> KeyError {
    match code {
        "InvalidCiphertextException" | "IncorrectKeyException" => KeyError::Wrong { provider: NAME, detail },
        "DisabledException"
        | "AccessDeniedException"
        | "NotFoundException"
        | "KMSInvalidStateException"
        | "InvalidKeyUsageException"
        | "InvalidArnException"
        | "LimitExceededException"
        | "TagException"
        | "MalformedPolicyDocumentException"
        | "UnrecognizedClientException"
        | "InvalidSignatureException"
        | "ExpiredTokenException"
        | "ValidationException" => KeyError::Refused { provider: NAME, detail },
        _ => unavailable(detail),
    }
}
