//! Generates what feature level 36 adds: home directories, and the default tier.

use only1mcp_domain::command::{Command, Entry, RecordCommand};
use only1mcp_domain::model::{
    ClaimHome, DeleteHomes, Handling, HomeGeneration, HomeId, HomeLocation, HomeMode, Sandbox, TenantTier,
    Upstream,
};
use only1mcp_domain::row::{MetaRow, RowValue};

use crate::random::Gen;

const GROUP: u64 = 3_600;

impl Gen {
    pub fn home_entries(&self) -> [Entry; 3] {
        let mut g = self.separate(GROUP);
        let generation = HomeGeneration { upstream_since: g.time(), vacated_at: g.time() };
        let claim = ClaimHome { home: g.home_id(), generation, directory: g.number() };
        let HomeId { owner, tenant, upstream, .. } = g.home_id();
        let filter = DeleteHomes { tenant, upstream, owner, node: g.option(Gen::text) };
        let home = g.option(|g| g.pick(&[HomeMode::Private, HomeMode::Shared, HomeMode::PerNode]));
        let sandbox = Sandbox { home, pass_roots: g.flag(), ..Sandbox::default() };
        let handling = Handling { sandbox: Some(Box::new(sandbox)), ..Handling::default() };
        let upstream = Box::new(Upstream { handling, ..g.upstream() });
        let put = Command::Record(RecordCommand::PutUpstream { upstream, if_revision: None });
        [Command::ClaimHome(Box::new(claim)), Command::DeleteHomes(Box::new(filter)), put]
            .map(|one| g.entry(one))
    }

    pub fn home_row(&self) -> RowValue {
        let mut g = self.separate(GROUP + 1);
        RowValue::Home { home: g.home_id(), location: HomeLocation { node: g.text(), directory: g.number() } }
    }

    pub fn default_tier_row(&self) -> RowValue {
        let RowValue::Meta(meta) = self.archive_keys_row() else { panic!("not the cluster's row") };
        RowValue::Meta(MetaRow { default_tier: Some(TenantTier::Unlimited), ..meta })
    }

    fn home_id(&mut self) -> HomeId {
        let Upstream { tenant, id, .. } = self.upstream();
        HomeId {
            owner: self.option(|g| (g.tenant_id(), g.principal_id())),
            tenant,
            upstream: id,
            issuer: None,
        }
    }
}
