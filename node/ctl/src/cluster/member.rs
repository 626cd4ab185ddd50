//! Finds the member that a command names.

use std::fmt;

use anyhow::Context as _;
use only1mcp_proto::admin as pb;

use crate::client::session::Session;

pub(super) struct Member {
    pub(super) id: u64,
    /// `None` if the id is no member's.
    pub(super) status: Option<pb::MemberStatus>,
}

impl Member {
    /// `text` is an id or a name. A name can also have belonged to removed members, which have lower ids.
    pub(super) async fn find(session: &Session, text: &str) -> anyhow::Result<Self> {
        let members = session.call_once(pb::StatusRequest {}).await?.members;
        let named = || members.iter().filter(|member| member.name == text).map(|member| member.id).max();
        let id = text.parse().ok().or_else(named);
        let id = id.with_context(|| format!("no node is named {text}: see `ctl cluster status`"))?;
        Ok(Self { id, status: members.into_iter().find(|member| member.id == id) })
    }
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}", self.id)?;
        self.status.as_ref().map_or(Ok(()), |status| write!(f, " ({})", status.name))
    }
}
