//! The changes of selected tools that have a form, and their wording.

use crate::context::Context;
use crate::error::ConsoleError;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    GiveAccess,
    RemoveAccess,
    RequireApproval,
    DropApproval,
    SetPrice,
}

impl Action {
    pub(super) const ALL: [Self; 5] =
        [Self::GiveAccess, Self::RemoveAccess, Self::RequireApproval, Self::DropApproval, Self::SetPrice];

    pub(super) fn at(path: &str) -> Result<Self, ConsoleError> {
        Self::ALL.into_iter().find(|action| action.path() == path).ok_or(ConsoleError::NotFound)
    }

    pub(super) fn path(self) -> &'static str {
        match self {
            Self::GiveAccess => "tools/give-access",
            Self::RemoveAccess => "tools/remove-access",
            Self::RequireApproval => "tools/require-approval",
            Self::DropApproval => "tools/drop-approval",
            Self::SetPrice => "tools/set-price",
        }
    }

    pub(super) fn is_allowed(self, ctx: &Context) -> bool {
        match self {
            Self::GiveAccess | Self::RemoveAccess => ctx.may_write("role"),
            Self::RequireApproval | Self::DropApproval => ctx.may_write("restriction"),
            Self::SetPrice => ctx.may_write("price"),
        }
    }

    pub(super) fn label(self) -> &'static str {
        match self {
            Self::GiveAccess => "Give access",
            Self::RemoveAccess => "Remove access",
            Self::RequireApproval => "Require approval",
            Self::DropApproval => "Stop requiring approval",
            Self::SetPrice => "Set price",
        }
    }

    pub(super) fn effect(self) -> &'static str {
        match self {
            Self::GiveAccess => "Lets a group, a role or a person call them. Nobody else gains access.",
            Self::RemoveAccess => {
                "A group, a role or a person can no longer call them. Members keep what their other groups and roles allow."
            }
            Self::RequireApproval => {
                "Each call waits until an approver allows it. If approval is already required, this changes the approvers."
            }
            Self::DropApproval => "Everyone who has access can call them without asking.",
            Self::SetPrice => "The price applies from now on. Earlier calls keep theirs.",
        }
    }

    /// What was changed follows it.
    pub(super) fn result(self) -> &'static str {
        match self {
            Self::GiveAccess => "Access was given to",
            Self::RemoveAccess => "Access was removed for",
            Self::RequireApproval => "Approval is now required for",
            Self::DropApproval => "Approval is no longer required for",
            Self::SetPrice => "The price was set for",
        }
    }
}
