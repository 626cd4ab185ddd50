//! Generates the sandbox of an upstream, which feature level 23 adds.

use only1mcp_domain::command::{Command, Entry, RecordCommand};
use only1mcp_domain::model::{Handling, Sandbox, SandboxMode, Upstream};

use crate::random::Gen;

const GROUP: u64 = 540;

impl Gen {
    pub fn upstream_reset_entry(&self) -> Entry {
        let mut g = self.separate(GROUP + 1);
        let Upstream { tenant, id, .. } = g.upstream();
        g.entry(Command::ResetUpstream { tenant, upstream: id })
    }

    pub fn sandbox_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let sandbox = Sandbox {
            mode: g.pick(&SandboxMode::ALL),
            read: g.list(Gen::text),
            write: g.list(Gen::text),
            connect_ports: g.list(Gen::number32),
            listen_ports: g.list(Gen::number32),
            deny_https: g.flag(),
            reset_at_ms: 0,
            home: None,
            pass_roots: false,
        };
        let handling = Handling { sandbox: Some(Box::new(sandbox)), ..Handling::default() };
        let upstream = Box::new(Upstream { handling, ..g.upstream() });
        g.entry(Command::Record(RecordCommand::PutUpstream { upstream, if_revision: None }))
    }
}
