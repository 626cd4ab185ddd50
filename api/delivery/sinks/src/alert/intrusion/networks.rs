//! Finds the first use of a key from a network.
//!
//! Addresses are personal data. A baseline holds digests under the owner's key, which erasure makes meaningless, and the
//! evidence names a network only for service accounts.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use only1mcp_cluster::{Opened, PersonalPort};
use only1mcp_domain::State;
use only1mcp_domain::audit::{AuditEvent, DigestKey, Digested};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Alert, PrincipalKind, SlotPart};

use super::baselines::Baselines;
use super::signal::{Signal, duration, key_of, quantity};
use crate::batch::Item;

#[derive(Default)]
pub(super) struct Networks {
    /// The events whose address this node could not decrypt.
    pub(super) unreadable: u64,
}

impl Networks {
    pub(super) fn observe(
        &mut self,
        alert: &Alert,
        baselines: &mut Baselines,
        (state, personal): (&State, &dyn PersonalPort),
        item: &Item,
    ) -> Option<Signal> {
        let (event, at_ms) = (&item.event, item.event.log_time.0);
        let key = key_of(&event.actor)?;
        let network = network_of(self.address(state, personal, event)?);
        let owner = (TenantId::new(&event.actor.tenant).ok()?, PrincipalId::new(&event.actor.id).ok()?);
        let digest = digest(state, personal, &owner, &network)?;
        let subject = Baselines::subject(&event.actor.tenant, key);
        if baselines.get(&subject).is_some_and(|known| known.values.contains(&digest)) {
            return None;
        }
        let baseline = baselines.change(alert, &subject, item.sealed.index.0, at_ms)?;
        let known = baseline.values.len();
        if known >= limits::BASELINE_VALUES_MAX {
            baseline.values.remove(0);
        }
        baseline.values.push(digest);
        baseline.last_at_ms = at_ms;
        let observed_ms = at_ms.saturating_sub(baseline.first_at_ms);
        if known == 0 || observed_ms < alert.learning_ms {
            return None;
        }
        let is_service =
            state.principals.get(&owner).is_some_and(|record| record.value.kind == PrincipalKind::Service);
        let evidence = format!(
            "Key {key} of {} was used from a new network{}, after {} on {}.",
            event.actor.id,
            if is_service { format!(" ({network})") } else { String::new() },
            duration(observed_ms),
            quantity(known as u64, "other network"),
        );
        Some(Signal::of(event, &evidence))
    }

    fn address(&mut self, state: &State, personal: &dyn PersonalPort, event: &AuditEvent) -> Option<IpAddr> {
        let Some((part, slot)) = event.personal.iter().find(|(part, _)| *part == SlotPart::Context) else {
            return event.ip_address;
        };
        match personal.open(state, *part, slot) {
            Opened::Open { fields, .. } => {
                fields.into_iter().find(|(name, _)| name == "ip_address")?.1.parse().ok()
            }
            Opened::Erased => None,
            Opened::Elsewhere(_) | Opened::Sealed => {
                self.unreadable += 1;
                None
            }
        }
    }
}

/// Whether the key can still be used, so that its baseline is needed.
pub(super) fn is_live(state: &State, key: &str) -> bool {
    let record = ApiKeyId::new(key).ok().and_then(|id| state.api_keys.get(&id));
    record.is_some_and(|record| record.value.check(state.log_time).is_ok())
}

/// Returns the /24 or /48 of an address: what one site usually has. Baselines hold digests of this text, so it is frozen.
fn network_of(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => format!("{}/24", Ipv4Addr::from_bits(address.to_bits() & (u32::MAX << 8))),
        IpAddr::V6(address) => format!("{}/48", Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 80))),
    }
}

fn digest(
    state: &State,
    personal: &dyn PersonalPort,
    (tenant, principal): &(TenantId, PrincipalId),
    network: &str,
) -> Option<u64> {
    let key = personal
        .digest_key(state, tenant, principal)
        .or_else(|| DigestKey::of_cluster(state, tenant, principal))?;
    // Arguments are JSON, so the two cannot collide.
    let keyed = key.keyed(Digested::Arguments, Sha3::digest(format!("network {network}")));
    keyed.0.first_chunk().map(|bytes| u64::from_be_bytes(*bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks_are_24_and_48_bits() {
        let networks = ["203.0.113.77", "::ffff:203.0.113.1", "2001:db8:7:8::9"];
        let networks = networks.map(|address| network_of(address.parse().unwrap()));
        assert_eq!(networks, ["203.0.113.0/24", "203.0.113.0/24", "2001:db8:7::/48"]);
    }
}
