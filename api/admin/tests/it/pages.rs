//! Tests of lists: all pages come from one state, tokens are valid for one list, and reads have the requested
//! consistency.

use only1mcp_admin::ports::Consistency;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Code;

use crate::world::{World, code, principal_request};

fn request(page_token: &str) -> pb::ListPrincipalsRequest {
    pb::ListPrincipalsRequest { page_size: 3, page_token: page_token.into(), ..Default::default() }
}

fn ids(page: &pb::ListPrincipalsResponse) -> Vec<String> {
    page.records.iter().map(|record| record.principal.as_ref().unwrap().id.clone()).collect()
}

#[tokio::test]
async fn all_pages_come_from_one_state() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    for id in ["a1", "b1", "x1", "y1"] {
        world.principals(&key).create_principal(principal_request(None, id)).await.unwrap();
    }
    let mut client = world.principals(&key);
    let first = client.list_principals(request("")).await.unwrap().into_inner();
    assert_eq!(ids(&first), ["a1", "admin", "b1"]);
    // Changes between two pages appear in neither.
    client.create_principal(principal_request(None, "c1")).await.unwrap();
    let delete = pb::DeletePrincipalRequest { principal: "x1".into(), ..Default::default() };
    client.delete_principal(delete).await.unwrap();
    let second = client.list_principals(request(&first.next_page_token)).await.unwrap().into_inner();
    assert_eq!(ids(&second), ["developer", "viewer", "x1"]);
    assert_eq!(second.read.unwrap().log_index, first.read.unwrap().log_index);
    let third = client.list_principals(request(&second.next_page_token)).await.unwrap().into_inner();
    assert_eq!((ids(&third), third.next_page_token.as_str()), (vec!["y1".to_owned()], ""));
}

#[tokio::test]
async fn further_pages_can_come_from_the_newest_state() {
    let world = World::new().await;
    let mut client = world.principals(world.key("acme/admin"));
    client.create_principal(principal_request(None, "x1")).await.unwrap();
    let first = client.list_principals(request("")).await.unwrap().into_inner();
    client.create_principal(principal_request(None, "y1")).await.unwrap();
    let mut next = tonic::Request::new(request(&first.next_page_token));
    next.metadata_mut().insert("x-pages", "newest".parse().unwrap());
    assert_eq!(ids(&client.list_principals(next).await.unwrap().into_inner()), ["x1", "y1"]);
}

#[tokio::test]
async fn page_token_is_valid_only_for_its_list() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    let mut client = world.principals(&key);
    let page = client
        .list_principals(pb::ListPrincipalsRequest { page_size: 1, ..Default::default() })
        .await
        .unwrap();
    let token = page.into_inner().next_page_token;
    let flipped = format!("{}{}", if token.starts_with('0') { '1' } else { '0' }, &token[1..]);
    for bad in ["x", "00", &flipped, &token[..token.len() - 1]] {
        let refused = client.list_principals(request(bad)).await.unwrap_err();
        assert_eq!(
            (refused.code(), code(&refused).as_str()),
            (Code::InvalidArgument, "PAGE_TOKEN_INVALID"),
            "{bad}"
        );
    }
    let keys = pb::ListKeysRequest { page_token: token.clone(), ..Default::default() };
    assert_eq!(code(&client.list_keys(keys).await.unwrap_err()), "PAGE_TOKEN_INVALID");
    let other = world.key("other/admin").to_owned();
    let refused = world.principals(&other).list_principals(request(&token)).await.unwrap_err();
    assert_eq!(code(&refused), "PAGE_TOKEN_INVALID", "another tenant's token is invalid");
}

#[tokio::test]
async fn page_token_of_a_dropped_state_is_stale() {
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    let mut client = world.principals(&key);
    let small = || pb::ListPrincipalsRequest { page_size: 1, ..Default::default() };
    let token = client.list_principals(small()).await.unwrap().into_inner().next_page_token;
    for number in 0..65 {
        let display_name = format!("Developer {number}");
        let principal = m::Principal {
            tenant: "acme".into(),
            id: "developer".into(),
            kind: m::PrincipalKind::Person.into(),
            display_name,
            ..Default::default()
        };
        let request = pb::UpdatePrincipalRequest { options: None, principal: Some(principal) };
        client.update_principal(request).await.unwrap();
        client.list_principals(small()).await.unwrap();
    }
    let refused = client.list_principals(request(&token)).await.unwrap_err();
    assert_eq!((refused.code(), code(&refused).as_str()), (Code::Aborted, "PAGE_TOKEN_STALE"));
}

#[tokio::test]
async fn page_size_is_bounded() {
    let world = World::new().await;
    let request = pb::ListPrincipalsRequest { page_size: 1_001, ..Default::default() };
    let refused = world.principals(world.key("acme/admin")).list_principals(request).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
}

#[tokio::test]
async fn reads_have_the_requested_consistency() {
    use pb::consistency::Level;
    let world = World::new().await;
    let key = world.key("acme/admin").to_owned();
    let list = |consistency: Option<pb::Consistency>| {
        let request = pb::ListPrincipalsRequest { consistency, ..Default::default() };
        let mut client = world.principals(&key);
        async move { client.list_principals(request).await }
    };
    let level = |level: Level| pb::Consistency { level: level.into(), ..Default::default() };
    list(None).await.unwrap();
    list(Some(level(Level::Lease))).await.unwrap();
    list(Some(level(Level::Local))).await.unwrap();
    let requested = world.memory.consistencies.lock().clone();
    // A LOCAL read without a staleness bound gets that of the cluster's settings.
    let local = Consistency::Local { staleness_ms_max: 2_000, revision_min: 0 };
    assert_eq!(requested[requested.len() - 3..], [Consistency::Linearizable, Consistency::Lease, local]);
    let ahead = pb::Consistency { revision_min: 1_000_000, ..level(Level::Local) };
    assert_eq!(code(&list(Some(ahead)).await.unwrap_err()), "STALE");
    for bad in [
        pb::Consistency { level: 9, ..Default::default() },
        pb::Consistency { revision_min: 1, ..Default::default() },
        pb::Consistency { staleness_ms_max: u64::MAX, ..level(Level::Local) },
    ] {
        assert_eq!(list(Some(bad)).await.unwrap_err().code(), Code::InvalidArgument);
    }
}
