//! The kinds of lists, and their methods and notifications.

use only1mcp_domain::model::PinKind;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ListKind {
    Tools,
    Prompts,
    Resources,
    Templates,
    Skills,
}

impl ListKind {
    pub const ALL: [Self; 5] = [Self::Tools, Self::Prompts, Self::Resources, Self::Templates, Self::Skills];
    /// The kinds whose changes are announced. Templates and skills change with resources.
    pub const ANNOUNCED: [Self; 3] = [Self::Tools, Self::Prompts, Self::Resources];

    pub fn method(self) -> &'static str {
        match self {
            Self::Tools => "tools/list",
            Self::Prompts => "prompts/list",
            Self::Resources => "resources/list",
            Self::Templates => "resources/templates/list",
            Self::Skills => "skills/list",
        }
    }

    pub fn of_method(method: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.method() == method)
    }

    /// Returns the name of the result's member that holds the items.
    pub fn member(self) -> &'static str {
        match self {
            Self::Tools => "tools",
            Self::Prompts => "prompts",
            Self::Resources => "resources",
            Self::Templates => "resourceTemplates",
            Self::Skills => "skills",
        }
    }

    /// Returns the notification that announces a changed list of this kind.
    pub fn changed_method(self) -> String {
        let announced = if matches!(self, Self::Templates | Self::Skills) { Self::Resources } else { self };
        format!("notifications/{}/list_changed", announced.member())
    }

    /// Returns the kinds of lists that have changed according to `notification`.
    pub fn changed_by(notification: &str) -> &'static [Self] {
        match notification {
            "notifications/tools/list_changed" => &[Self::Tools],
            "notifications/prompts/list_changed" => &[Self::Prompts],
            "notifications/resources/list_changed" => &[Self::Resources, Self::Templates, Self::Skills],
            _ => &[],
        }
    }

    /// Returns the kind of the pins of such items; `None` if they are never pinned.
    pub fn pin_kind(self) -> Option<PinKind> {
        match self {
            Self::Tools => Some(PinKind::Tool),
            Self::Prompts => Some(PinKind::Prompt),
            Self::Resources | Self::Templates | Self::Skills => None,
        }
    }

    /// Returns the word for one item.
    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::Tools => "tool",
            Self::Prompts => "prompt",
            Self::Resources => "resource",
            Self::Templates => "resource template",
            Self::Skills => "skill",
        }
    }

    /// Returns the name of the member by which policy identifies an item. For resources it is their URI.
    pub fn name_member(self) -> &'static str {
        match self {
            Self::Tools | Self::Prompts => "name",
            Self::Resources | Self::Skills => "uri",
            Self::Templates => "uriTemplate",
        }
    }
}
