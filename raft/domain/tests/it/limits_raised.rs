//! Bounds that feature level 19 raised, other than counts of records: those are tested beside `check_capacity`.

use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::row::RowValue;

use crate::apply_world::*;
use crate::limits::with_rows;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, provider, put, set_level};

#[test]
fn raised_bounds_switch_at_their_level() {
    type AtLevel = fn(u32) -> usize;
    let bounds: [(AtLevel, usize, usize); 3] = [
        (closed_sessions_max, 1_000_000, 8_000_000),
        (subjects_per_tenant_max, 200_000, 2_000_000),
        (
            |level| {
                Alert::new(tenant_id("acme"), RecordId::new("a").unwrap(), AlertSource::FirstUse)
                    .instances_max(level)
            },
            20_000,
            2_000_000,
        ),
    ];
    for (max, earlier, raised) in bounds {
        assert_eq!((max(release_24::INTEROP), max(release_24::GROWTH)), (earlier, raised));
    }
}

/// At the higher level the row size is reached first, unless the entries are very short.
#[test]
fn long_list_max_bounds_lists_that_grow_with_the_organization() {
    type WithLength = fn(usize) -> Command;
    let lists: [WithLength; 4] = [
        |n| {
            put(Provider {
                roles: (0..n).map(|n| (n.to_string(), "viewer".to_owned())).collect(),
                ..provider()
            })
        },
        |n| {
            put(Provider {
                projects: (0..n).map(|n| (n.to_string(), "p".to_owned())).collect(),
                ..provider()
            })
        },
        |n| {
            let shared = (0..n).map(|n| upstream_id(&n.to_string())).collect();
            put(Tenant {
                shared_upstreams: Some(shared),
                encryption_key_id: String::new(),
                data_region: String::new(),
                ..tenant("new")
            })
        },
        |n| {
            let server = VirtualServer::of_upstream(tenant_id("acme"), RecordId::new("s").unwrap());
            put(VirtualServer {
                upstream: String::new(),
                items: (0..n).map(|n| format!("a__{n}")).collect(),
                ..server
            })
        },
    ];
    let [earlier, raised] = [release_24::INTEROP, release_24::GROWTH].map(at_level);
    for list in lists {
        earlier.clone().must(list(EARLIER_LONG_LIST_MAX));
        let refused = earlier.clone().refused(list(EARLIER_LONG_LIST_MAX + 1)).to_string();
        assert!(refused.contains("at most 256"), "{refused}");
        raised.clone().must(list(1_000));
        let refused = raised.clone().refused(list(LONG_LIST_MAX + 1)).to_string();
        assert!(refused.contains("at most 2048"), "{refused}");
    }
    raised.clone().must(lists[2](LONG_LIST_MAX));
}

#[test]
fn policy_history_keeps_more_from_its_level() {
    const EACH: usize = 1 << 20;
    let (mut world, acme) = (at_level(release_24::INTEROP), tenant_id("acme"));
    let since = world.state.log_time;
    let Command::Record(RecordCommand::PutDeny { rule, .. }) = deny("acme", "d", "*", DenySubject::Everyone)
    else {
        unreachable!()
    };
    // All versions share one large text. Texts count with 16 bytes more than they have.
    let text = "x".repeat(EACH - PAST_VERSION_BYTES - "acmed*".len() - 7 * 16);
    let arguments = vec![ArgumentCondition { pointer: text, ..Default::default() }];
    let large = DenyRule { when: CallConditions { arguments, ..Default::default() }.shared(), ..rule };
    let versions = (0..(PAST_BYTES_PER_TENANT_MAX / EACH) as u32).map(|ordinal| {
        let (until, was) =
            (since.plus_ms(1 + u64::from(ordinal)), PreviousRecord::Record(Box::new(large.clone().into())));
        let version = Version { tenant: acme.clone(), log_index: 1, ordinal, until, was };
        RowValue::Past(PolicyHistoryRow::Version(Arc::new(version)))
    });
    let is_complete = |state: &State| state.rewind(&[&acme], since, since).is_ok();
    let mut earlier = with_rows(&world, versions.clone());
    pass_ms(&mut earlier, 10_000);
    assert!(!is_complete(&earlier.state));
    set_level(&mut world, release_24::GROWTH);
    let mut raised = with_rows(&world, versions);
    pass_ms(&mut raised, 10_000);
    assert!(is_complete(&raised.state));
    raised.must(put(grant("acme", "g", "bot", "viewer")));
    assert!(!is_complete(&raised.state));
}

/// Nodes recognize another release by its version.
#[test]
fn minor_version_is_the_newest_feature_level() {
    assert_eq!(env!("CARGO_PKG_VERSION_MINOR"), only1mcp_domain::limits::FEATURE_LEVEL_MAX.to_string());
}
