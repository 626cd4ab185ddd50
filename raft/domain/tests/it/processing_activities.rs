//! What processing activities refuse, and their bounds.

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::ProcessingActivity;

use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::{at_level, put};

fn support() -> ProcessingActivity {
    ProcessingActivity {
        upstreams: vec!["crm".into()],
        ..ProcessingActivity::new(tenant_id("acme"), RecordId::new("support").unwrap(), "Answer\ncustomers")
    }
}

#[test]
fn processing_activities_wait_for_their_feature_level() {
    at_level(RELEASE_24 - 1).refused(put(support()));
    at_level(RELEASE_24).must(put(support()));
}

#[test]
fn invalid_processing_activities_are_refused() {
    let mut world = at_level(RELEASE_24);
    for (activity, problem) in [
        (ProcessingActivity { purpose: " ".into(), ..support() }, "say why"),
        (ProcessingActivity { upstreams: Vec::new(), ..support() }, "or set gateway"),
        (ProcessingActivity { contact: "\u{1b}".into(), ..support() }, "control character"),
        (ProcessingActivity { recipients: vec!["a".into(), "a".into()], ..support() }, "twice"),
    ] {
        let refusal = world.refused(put(activity)).to_string();
        assert!(refusal.contains(problem), "{refusal} lacks {problem}");
    }
    world.must(put(ProcessingActivity { upstreams: Vec::new(), gateway: true, ..support() }));
}

#[test]
fn texts_and_lists_of_a_processing_activity_are_bounded() {
    let world = at_level(RELEASE_24);
    assert_maximum(&world, DESCRIPTION_BYTES_MAX, |bytes| {
        put(ProcessingActivity { transfers: "x".repeat(bytes), ..support() })
    });
    assert_maximum(&world, LIST_MAX, |count| {
        put(ProcessingActivity { upstreams: (0..count).map(|n| format!("u{n}")).collect(), ..support() })
    });
}
