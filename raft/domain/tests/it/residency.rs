//! Tenants whose data stays in one region: the region is chosen once, before the tenant has data, and all data is
//! sealed.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::*;
use only1mcp_domain::limits::{RESIDENT_BYTES_MAX, release_7};
use only1mcp_domain::model::*;

use crate::apply_world::*;

fn level(world: &mut World, feature_level: u32) {
    let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
}

fn slot(key: u8, bytes: usize) -> EncryptedSlot {
    EncryptedSlot {
        key: SubjectKeyId([key; 16]),
        commitment: Digest([key; 32]),
        ciphertext: vec![key; bytes],
    }
}

fn key(id: u8, by: &str) -> Option<TenantKey> {
    Some(TenantKey { id: SubjectKeyId([id; 16]), by: by.to_owned(), bytes: vec![id; 81] })
}

fn resident(id: &str) -> Tenant {
    Tenant { encryption_key_id: "kek-1".to_owned(), key: key(9, "kek-1"), ..tenant(id) }
}

fn create(tenant: Tenant) -> Command {
    Command::Record(RecordCommand::CreateTenant(Box::new(tenant)))
}

fn update(tenant: Tenant) -> Command {
    Command::Record(RecordCommand::UpdateTenant { tenant: Box::new(tenant), if_revision: None })
}

/// A world at the feature level of residency, with a generation of persons' keys in force.
fn world() -> World {
    let mut world = World::with_acme();
    level(&mut world, release_7::RESIDENCY);
    let (generation, check) = (1, Digest([1; 32]));
    let held = HeldGenerations { oldest: 1, newest: 1, check, destroyed_at: Default::default() };
    for command in [
        Command::OfferGeneration(GenerationOffer { generation, check, node: NodeId(1) }),
        Command::ReportGenerations { node: NodeId(1), held },
        Command::BeginGeneration { generation },
    ] {
        world.submit(&node(1), command).outcome.unwrap();
    }
    world
}

fn person(id: &str, key: u8, bytes: usize) -> Principal {
    let wrapped = WrappedKey { id: SubjectKeyId([key; 16]), generation: 1, bytes: vec![key; 130] };
    Principal {
        display_name: String::new(),
        email: String::new(),
        attributes: Default::default(),
        personal: Some(Personal { slot: slot(key, bytes), key: Some(wrapped), ends_invitation: false }),
        ..principal("far", id)
    }
}

/// Asserts that the command is refused as invalid because of `field`.
#[track_caller]
fn assert_invalid(world: &mut World, command: Command, field: &str) {
    match world.refused(command) {
        Rejection::Invalid { field: found, .. } => assert_eq!(found, field),
        other => panic!("{other:?}"),
    }
}

/// release_7::RESIDENCY.
#[test]
fn data_region_needs_a_key_and_an_empty_tenant() {
    let mut world = World::with_acme();
    level(&mut world, release_7::RESIDENCY - 1);
    assert_invalid(&mut world, create(resident("far")), "feature_level");
    // A region set below that feature level stays a mere label, and may be removed.
    world.must(create(tenant("worded")));
    level(&mut world, release_7::RESIDENCY);
    world.must(update(Tenant { name: "As before".to_owned(), ..tenant("worded") }));
    world.must(update(Tenant { data_region: String::new(), ..tenant("worded") }));
    assert_invalid(&mut world, update(tenant("worded")), "encryption_key_id");

    assert_invalid(&mut world, create(tenant("far")), "encryption_key_id");
    assert_invalid(
        &mut world,
        create(Tenant { data_region: String::new(), ..resident("far") }),
        "data_region",
    );
    let nameless = Tenant { encryption_key_id: String::new(), ..resident("far") };
    assert_invalid(&mut world, create(nameless), "encryption_key_id");
    world.must(create(resident("far")));
    let event = world.last_event();
    assert!(event.after_state.as_ref().unwrap().contains("\"key_wrapped_by\":\"kek-1\""));

    // `acme` has principals.
    let acme = world.state.tenants[&tenant_id("acme")].value.clone();
    let late = Tenant { encryption_key_id: "kek-1".to_owned(), key: key(8, "kek-1"), ..acme };
    assert_invalid(&mut world, update(Tenant { data_region: "eu".to_owned(), ..late }), "data_region");
    world.must(update(Tenant { key: key(7, "kek-1"), ..resident("worded") }));
    world.assert_mirrored();
}

#[test]
fn data_region_is_fixed_but_key_may_be_rewrapped() {
    let mut world = world();
    world.must(create(resident("far")));
    assert_invalid(
        &mut world,
        update(Tenant { data_region: "us".to_owned(), ..resident("far") }),
        "data_region",
    );
    assert_invalid(&mut world, update(Tenant { key: None, ..resident("far") }), "data_region");
    assert_invalid(&mut world, update(Tenant { key: key(8, "kek-1"), ..resident("far") }), "key");
    let next = Tenant { encryption_key_id: "kek-2".to_owned(), key: key(9, "kek-2"), ..resident("far") };
    world.must(update(next));
    assert_eq!(world.state.tenants[&tenant_id("far")].value.key, key(9, "kek-2"));
}

/// RESIDENT_BYTES_MAX.
#[test]
fn resident_tenant_accepts_only_sealed_data() {
    let mut world = world();
    world.must(create(resident("far")));
    assert_invalid(
        &mut world,
        Command::Record(RecordCommand::CreatePrincipal(principal("far", "ann"))),
        "personal",
    );
    let unsealed = [("team".to_owned(), "search".to_owned())].into();
    let unsealed = Principal { attributes: unsealed, ..person("ann", 3, 40) };
    assert_invalid(&mut world, Command::Record(RecordCommand::CreatePrincipal(unsealed)), "attributes");
    let long = person("ann", 3, RESIDENT_BYTES_MAX + 1);
    assert_invalid(&mut world, Command::Record(RecordCommand::CreatePrincipal(long)), "attributes");
    world.must(Command::Record(RecordCommand::CreatePrincipal(person("ann", 3, RESIDENT_BYTES_MAX))));
    world.must(Command::Record(RecordCommand::UpdatePrincipal {
        principal: person("ann", 3, RESIDENT_BYTES_MAX),
        if_revision: None,
    }));

    let header =
        |value: &str| vec![HeaderSecret { name: "authorization".to_owned(), value: value.to_owned() }];
    let open_header = Upstream { headers: header("Bearer x"), ..upstream("far", "own") };
    assert_invalid(&mut world, put_upstream(open_header.clone()), "headers");
    let both = Upstream { secrets: Some(slot(9, 60)), ..open_header };
    assert_invalid(&mut world, put_upstream(both), "headers.value");
    let sealed = Upstream { headers: header(""), secrets: Some(slot(9, 60)), ..upstream("far", "own") };
    world.must(put_upstream(sealed));
    world.must(put_upstream(upstream("far", "without-secrets")));
    world.assert_mirrored();
}
