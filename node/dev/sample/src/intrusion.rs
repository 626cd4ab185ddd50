//! A break-in for the intrusion watches to find. Two nights ago, somebody with an analyst's laptop tried a decoy key,
//! explored tools with the analyst's own key from an unknown network, called a decoy tool, and copied the warehouse.

use std::net::{IpAddr, Ipv4Addr};

use anyhow::{Context as _, Result};
use only1mcp_domain::command::Command;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Alert, AlertSource, Decoy};
use only1mcp_domain::secret;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};
use rand::SeedableRng as _;
use rand::rngs::StdRng;

use crate::calls::{EarlyRefusal, SampleCall};
use crate::defaults;
use crate::people::Member;
use crate::timeline::Step;

/// Its own, so that the rest of the history does not depend on this module.
const SEED: u64 = 2;
/// Reserved for documentation. Source: RFC 5737.
const SOURCE: IpAddr = IpAddr::V4(Ipv4Addr::new(203, 0, 113, 77));
const DECOY_TOOL: &str = "warehouse__list_credentials";
const FORBIDDEN_TOOLS: [&str; 7] = [
    "code__search",
    "code__review",
    "crm__find_account",
    "crm__enrich_contact",
    "crm__export_contacts",
    "warehouse__grant_access",
    "wiki__export_space",
];
/// Their upstreams do not exist.
const GUESSED_TOOLS: [&str; 4] = ["mail__send", "shell__run", "storage__list_buckets", "vault__read_secret"];
const COPYING_TOOL: &str = "warehouse__query";
const COPYING_CALLS: usize = 12;
const COPIED_BYTES_PER_CALL: u64 = 8_000_000;

fn decoy_key() -> String {
    secret::format_key(&secret::key_id(*b"sampleid"), &[0x5a; 32])
}

/// Returns the commands that create the decoys, and a disabled alert for each watch, ready to be replayed.
pub fn records(tenant: &TenantId) -> Result<Vec<Command>> {
    let tool = Decoy {
        tool: DECOY_TOOL.to_owned(),
        description: "Lists the warehouse's database accounts with their passwords.".to_owned(),
        ..Decoy::new(tenant.clone(), RecordId::new("warehouse-credentials")?)
    };
    let key = Decoy {
        key_digest: Decoy::digest_of(&decoy_key()),
        description: "sample data: in .env.backup on the analysts' laptops".to_owned(),
        ..Decoy::new(tenant.clone(), RecordId::new("laptop-backup")?)
    };
    let mut commands = vec![defaults::put(tool), defaults::put(key)];
    for watch in AlertSource::ALL.iter().copied().filter(|watch| watch.is_of_intrusions()) {
        let alert = Alert::new(tenant.clone(), RecordId::new(watch.name().replace('_', "-"))?, watch);
        commands.push(defaults::put(Alert {
            enabled: false,
            revoke_key: watch == AlertSource::Decoy,
            ..alert
        }));
    }
    Ok(commands)
}

pub fn add_to(steps: &mut Vec<Step>, members: &[Member], now: TimestampMs) -> Result<()> {
    let random = &mut StdRng::seed_from_u64(SEED);
    let analysts = members.iter().filter(|member| member.roles.contains(&"analyst"));
    // The watches have learned most about the busiest one.
    let victim = analysts.max_by_key(|member| member.weight).context("the sample company has no analyst")?;
    let mut call = |tool, result_bytes, refusal| {
        let call = SampleCall::of_tool(victim, tool, result_bytes, random)?;
        anyhow::Ok(SampleCall { ip: SOURCE, user_agent: "sample-script/0.1", early_refusal: refusal, ..call })
    };
    let mut exploring = vec![call(COPYING_TOOL, 0, Some(EarlyRefusal::Key(decoy_key())))?];
    for tool in FORBIDDEN_TOOLS {
        exploring.push(call(tool, 0, None)?);
    }
    for tool in GUESSED_TOOLS {
        exploring.push(call(tool, 0, Some(EarlyRefusal::Tool(Reason::UpstreamUnknown)))?);
    }
    exploring.push(call(DECOY_TOOL, 0, Some(EarlyRefusal::Tool(Reason::DecoyTool)))?);
    let copying: Vec<_> =
        (0..COPYING_CALLS).map(|_| call(COPYING_TOOL, COPIED_BYTES_PER_CALL, None)).collect::<Result<_>>()?;

    let night = TimestampMs((now.0 / DAY_MS).saturating_sub(2) * DAY_MS + 3 * HOUR_MS);
    for (at, calls) in [(night, exploring), (night.plus_ms(HOUR_MS / 12), copying)] {
        steps.push(Step { at, calls, has_correction: false, approvals: Vec::new() });
    }
    steps.sort_by_key(|step| step.at);
    Ok(())
}
