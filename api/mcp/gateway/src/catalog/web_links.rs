//! Finds the upstream that serves a web address, which clients get without a prefix. An address can hold a secret, so no
//! upstream is tried on a guess. The request is then decided, masked and recorded as if it had the prefix.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_domain::decide::Hints;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::{Item, ListKind, Listed, Method, Target, expose_name, web_address};

use super::Catalog;
use super::lists::Gathered;
use crate::ports::CallerInfo;
use crate::request::Sender;

impl Catalog {
    /// Sets the target's upstream, unless its address belongs to none or to several.
    pub(super) async fn resolve_link(self: &Arc<Self>, sender: &Sender, target: &mut Target) {
        let Some(upstream) = self.upstream_of_link(sender, target).await else { return };
        target.item = expose_name(&upstream, &target.own_name);
        let is_offered = sender.caller.server.as_ref().is_none_or(|server| server.offers(&target.item));
        target.upstream = is_offered.then_some(upstream);
    }

    async fn upstream_of_link(self: &Arc<Self>, sender: &Sender, target: &Target) -> Option<UpstreamId> {
        let (caller, address) = (&*sender.caller, web_address(&target.requested_name)?);
        let upstreams = self.directory.offered_to(caller);
        if let [only] = upstreams.as_slice() {
            return Some(only.id.clone());
        }
        if let Some(session) = sender.session.as_ref().filter(|_| target.method == Method::Unsubscribe)
            && let Some(slot) =
                session.slots().iter().find(|slot| slot.subscriptions().contains(&target.own_name))
        {
            return Some(slot.state.upstream.id.clone());
        }
        let kind = if target.method == Method::Complete { ListKind::Templates } else { ListKind::Resources };
        let is_same =
            |item: &Item| web_address(&item.own_name).is_some_and(|own| own == address).then_some(0);
        let (listing, linking) = tokio::join!(
            self.best_matches(sender, &upstreams, kind, is_same),
            self.pool.store.upstream_of_link(caller, &address)
        );
        // A link may point to what another upstream lists. But no template captures the links of another upstream.
        let mut found = match linking {
            Some(id) if listing.is_empty() || listing.contains(&id) => return Some(id),
            None if listing.is_empty() => {
                let fits = |item: &Item| {
                    let start = item.web_start.as_ref().filter(|start| address.starts_with(*start))?;
                    has_literals_of(&item.own_name, &target.requested_name).then_some(start.len())
                };
                self.best_matches(sender, &upstreams, ListKind::Templates, fits).await
            }
            Some(_) | None => listing,
        };
        found.pop_first().filter(|_| found.is_empty())
    }

    /// Returns the upstreams that list an item with the highest `score` for the caller.
    async fn best_matches(
        self: &Arc<Self>,
        Sender { caller, session, .. }: &Sender,
        upstreams: &[Arc<Upstream>],
        kind: ListKind,
        score: impl Fn(&Item) -> Option<usize>,
    ) -> BTreeSet<UpstreamId> {
        let session = session.as_ref();
        let lists = join_all(upstreams.iter().map(|upstream| self.last_items(upstream, session, kind))).await;
        let best_of = |(upstream, list): (&Arc<Upstream>, Option<Arc<Listed>>)| {
            let list = list?;
            let scores =
                list.items.iter().filter_map(|item| score(item).filter(|_| self.shows(caller, item)));
            Some((scores.max()?, upstream.id.clone()))
        };
        let scored: Vec<_> = upstreams.iter().zip(lists).filter_map(best_of).collect();
        let best = scored.iter().map(|(score, _)| *score).max();
        scored.into_iter().filter(|(score, _)| Some(*score) == best).map(|(_, id)| id).collect()
    }

    fn shows(&self, caller: &CallerInfo, item: &Item) -> bool {
        caller.server.as_ref().is_none_or(|server| server.offers(&item.item))
            && self.pipeline.may_list(caller, &item.item, Hints::READING).is_some()
    }

    /// Returns the [`Item::web_start`]s that the caller sees in several upstreams. Only a prefix tells these items apart.
    pub(super) fn contested_links<'g>(
        &self,
        caller: &CallerInfo,
        gathered: &'g Gathered,
    ) -> BTreeSet<&'g str> {
        let (mut owners, mut contested) = (HashMap::new(), BTreeSet::new());
        for (upstream, list) in &gathered.lists {
            for item in list.iter().flat_map(|list| &list.items) {
                if let Some(start) = item.web_start.as_deref().filter(|_| self.shows(caller, item))
                    && *owners.entry(start).or_insert(&upstream.id) != &upstream.id
                {
                    contested.insert(start);
                }
            }
        }
        contested
    }
}

/// Whether `uri` has the texts between and after the expressions of a URI template, in their order.
fn has_literals_of(template: &str, uri: &str) -> bool {
    let mut literals =
        template.split('{').skip(1).map(|part| part.split_once('}').map_or("", |(_, text)| text));
    literals.try_fold(uri, |rest, literal| Some(rest.split_once(literal)?.1)).is_some()
}
