//! The names and sentences with which the API describes a recording.

use only1mcp_proto::admin as pb;

/// Why a part of a call cannot be shown.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Absence {
    NotRecorded,
    Pending,
    NoResult,
    Expired,
    Erased,
    /// With the tenant's data region, if that is the cause.
    Sealed(Option<String>),
    Unavailable,
    Missing,
}

impl Absence {
    pub(super) fn describe(self) -> pb::RecordedContent {
        let (status, explanation) = match self {
            Self::NotRecorded => ("not_recorded", "No recording rule asked for it when the call was admitted.".into()),
            Self::Pending => ("pending", "The end of the call is not in the audit trail yet.".into()),
            Self::NoResult => ("no_result", "The caller got no result from the upstream.".into()),
            Self::Expired => ("expired", "Its retention has ended.".into()),
            Self::Erased => ("erased", "The caller's key was erased.".into()),
            Self::Sealed(Some(region)) => {
                ("sealed", format!("The tenant's data stays in region {region}. Ask a node there."))
            }
            Self::Sealed(None) => ("sealed", "This node cannot decrypt it. Ask another node.".into()),
            Self::Unavailable => {
                ("unavailable", "A node that may have it did not answer. Try again when all nodes are up.".into())
            }
            Self::Missing => (
                "missing",
                "It was due, but no node has it. The admitting node could not store it, or lost it before it was copied."
                    .into(),
            ),
        };
        pb::RecordedContent { status: status.to_owned(), explanation, ..Default::default() }
    }
}

/// How a recorded text relates to the digest in the audit chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Proof {
    Verified,
    Truncated,
    Masked,
    Unverified,
    Differs,
}

impl Proof {
    pub(super) fn describe(self, text: String, bytes: u64) -> pb::RecordedContent {
        let (proof, explanation) = match self {
            Self::Verified => ("verified", "The audit chain has the digest of exactly this text."),
            Self::Truncated => {
                ("truncated", "Only a part was recorded. The audit chain has the digest of the whole text.")
            }
            Self::Masked => {
                ("masked", "Parts of this text are masked. The audit chain has the digest of the original.")
            }
            Self::Unverified => {
                ("unverified", "The event with its digest is not in the audit trail yet, or has expired.")
            }
            Self::Differs => {
                ("differs", "The audit chain has the digest of another text. Do not rely on this one.")
            }
        };
        pb::RecordedContent {
            status: "recorded".to_owned(),
            text,
            bytes,
            proof: proof.to_owned(),
            explanation: explanation.to_owned(),
            ..Default::default()
        }
    }
}
