//! Searching and filtering people, groups, roles and grants.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Principal, Provider};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::approvals::{ROOT, apply, put};
use crate::world::World;

async fn add(world: &World, id: &str, name: &str, kind: m::PrincipalKind) {
    let (display_name, email) = (name.to_owned(), format!("{id}@example.com"));
    let principal =
        m::Principal { id: id.into(), display_name, email, kind: kind.into(), ..Default::default() };
    let request = pb::CreatePrincipalRequest { options: None, principal: Some(principal) };
    world.principals(world.key("acme/admin")).create_principal(request).await.unwrap();
}

/// Returns the ids on all pages, and the total that the last one reports.
async fn found(world: &World, mut request: pb::ListPrincipalsRequest) -> (String, Option<u64>) {
    let mut ids = Vec::new();
    (request.tenant, request.page_size) = ("acme".into(), 2);
    loop {
        let page =
            world.principals(&world.root_key).list_principals(request.clone()).await.unwrap().into_inner();
        ids.extend(page.records.into_iter().map(|record| record.principal.unwrap().id));
        if page.next_page_token.is_empty() {
            return (ids.join(" "), page.total);
        }
        request.page_token = page.next_page_token;
    }
}

#[tokio::test]
async fn principals_are_searched_filtered_and_ordered_by_name() {
    let world = World::new().await;
    add(&world, "p1", "Zoë Müller", m::PrincipalKind::Person).await;
    add(&world, "p2", "Bob Müller", m::PrincipalKind::Person).await;
    add(&world, "s1", "Agent", m::PrincipalKind::Service).await;
    world.grant("acme", "p1", "viewer").await;
    let all = pb::ListPrincipalsRequest::default;
    let search = |words: &str| pb::ListPrincipalsRequest { search: words.into(), ..all() };
    for (request, ids, total) in [
        (pb::ListPrincipalsRequest { by_name: true, ..all() }, "admin s1 p2 developer viewer p1", Some(6)),
        (search("MÜLLER"), "p1 p2", None),
        (pb::ListPrincipalsRequest { by_name: true, ..search("müller @example") }, "p2 p1", Some(2)),
        (search("P2@example.com"), "p2", None),
        (pb::ListPrincipalsRequest { role: "viewer".into(), ..search("p2@example.com") }, "", None),
        (pb::ListPrincipalsRequest { role: "viewer".into(), ..all() }, "p1 viewer", None),
        (pb::ListPrincipalsRequest { kind: m::PrincipalKind::Service.into(), ..all() }, "s1", None),
        (pb::ListPrincipalsRequest { enabled: Some(false), ..all() }, "", None),
    ] {
        assert_eq!(found(&world, request.clone()).await, (ids.to_owned(), total), "{request:?}");
    }
}

#[tokio::test]
async fn extended_principals_are_ordered_by_name_up_to_the_number_that_a_page_examines() {
    let world = World::new().await;
    let root = world.memory.state().principals_of(&TenantId::system()).next().unwrap().clone();
    let create = |number: usize| {
        let principal = Principal { id: PrincipalId::new(format!("p{number}")).unwrap(), ..root.clone() };
        apply(&world, ROOT, Command::Record(RecordCommand::CreatePrincipal(principal)));
    };
    let request = pb::ListPrincipalsRequest { by_name: true, ..Default::default() };
    let total = async || {
        world.principals(&world.root_key).list_principals(request.clone()).await.unwrap().into_inner().total
    };
    (1..limits::PAGE_LOOKED_AT_MAX).for_each(create);
    assert_eq!(total().await, Some(limits::PAGE_LOOKED_AT_MAX as u64));
    create(0);
    assert_eq!(total().await, None);
}

#[tokio::test]
async fn grants_of_a_role_or_principal_come_in_pages() {
    let world = World::new().await;
    for principal in ["admin", "developer"] {
        world.grant("acme", principal, "viewer").await;
    }
    for (principal, role, count) in
        [("", "viewer", 3), ("admin", "", 2), ("admin", "viewer", 1), ("", "", 5), ("no one", "", 0)]
    {
        let (principal, role) = (principal.to_owned(), role.to_owned());
        let mut request = pb::ListGrantsRequest { principal, role, page_size: 1, ..Default::default() };
        let mut ids = Vec::new();
        loop {
            let page =
                world.roles(world.key("acme/admin")).list_grants(request.clone()).await.unwrap().into_inner();
            ids.extend(page.records.into_iter().map(|record| record.grant.unwrap().id));
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                break;
            }
        }
        assert!(ids.len() == count && ids.is_sorted_by(|one, next| one < next), "{request:?}: {ids:?}");
    }
}

#[tokio::test]
async fn a_role_names_its_relatives_and_counts_the_grants_of_its_tenant() {
    let world = World::new().await;
    let mut roles = world.roles(world.key("acme/admin"));
    for id in ["lead", "approved:lead"] {
        let role = m::Role {
            id: id.into(),
            name: id.into(),
            inherits_from: vec!["developer".into()],
            ..Default::default()
        };
        roles.put_role(pb::PutRoleRequest { options: None, role: Some(role) }).await.unwrap();
    }
    let get = |role: &str| pb::GetRoleRequest { role: role.into(), ..Default::default() };
    let lead = roles.get_role(get("lead")).await.unwrap().into_inner();
    assert_eq!(lead.ancestors.iter().map(|role| &role.id).collect::<Vec<_>>(), ["developer", "viewer"]);
    let developer = roles.get_role(get("developer")).await.unwrap().into_inner();
    assert_eq!(
        (developer.heirs.join(" ").as_str(), developer.record.unwrap().grants),
        ("approved:lead lead", 1)
    );
    for (skip_generated, count) in [(false, 2), (true, 1)] {
        let request = pb::ListRolesRequest { search: "LEAD".into(), skip_generated, ..Default::default() };
        assert_eq!(roles.list_roles(request).await.unwrap().into_inner().records.len(), count);
    }
}

#[tokio::test]
async fn groups_include_those_that_only_a_mapping_names() {
    let world = World::new().await;
    let provider = Provider {
        issuer: "https://idp.example.com".into(),
        client_id: "gateway".into(),
        address: "https://mcp.example.com".into(),
        roles: [("Web".into(), "developer".into()), ("*".into(), "viewer".into())].into(),
        projects: [("Web".into(), "shop".into()), ("data".into(), "lake".into())].into(),
        ..Provider::new(TenantId::new("acme").unwrap(), RecordId::new("sso").unwrap())
    };
    put(&world, provider);
    let listed = async |who: &str, request: pb::ListGroupsRequest| {
        let groups = world.principals(world.key(who)).list_groups(request).await.unwrap().into_inner().groups;
        let describe = |group: &pb::GroupInfo| {
            format!("{} {}/{}", group.name, group.roles.concat(), group.projects.concat())
        };
        groups.iter().map(describe).collect::<Vec<_>>()
    };
    let all = pb::ListGroupsRequest::default;
    assert_eq!(listed("acme/admin", all()).await, ["* viewer/", "data /lake", "Web developer/shop"]);
    assert_eq!(
        listed("acme/admin", pb::ListGroupsRequest { role: "viewer".into(), ..all() }).await,
        ["* viewer/"]
    );
    assert_eq!(listed("acme/admin", pb::ListGroupsRequest { search: "wEB".into(), ..all() }).await.len(), 1);
    assert!(listed("other/admin", all()).await.is_empty());
}
