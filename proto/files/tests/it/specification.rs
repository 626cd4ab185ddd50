//! The specification's `rbac-config.yaml`, as it stands.

use only1mcp_proto::admin::record::Kind;
use only1mcp_proto::model as m;

use crate::world::{document, faults, kinds};

const RBAC: &str = include_str!("files/rbac-config.yaml");

#[test]
fn every_field_of_rbac_config_is_read() {
    let [Kind::Role(developer), Kind::Role(lead), Kind::Principal(alice), Kind::Principal(bob), rest @ ..] =
        &kinds(RBAC)[..]
    else {
        panic!("{:#?}", kinds(RBAC))
    };
    assert_eq!(
        (developer.id.as_str(), developer.name.as_str(), &developer.inherits_from[..]),
        ("senior_developer", "Senior Developer", &["developer".to_owned()][..])
    );
    assert_eq!(developer.permissions, ["ServerCreate", "ServerModify", "CostAllocate"]);
    let constraints = developer.constraints.as_ref().unwrap();
    assert!(constraints.mfa_required);
    assert_eq!(
        constraints.cost_limit_daily_pico_usd.as_deref(),
        Some(&(500 * 10_i128.pow(12)).to_be_bytes()[..])
    );
    let projects = lead.constraints.as_ref().unwrap().allowed_projects.as_ref().unwrap();
    assert_eq!(projects.items, ["project_alpha", "project_beta"]);
    assert_eq!((alice.id.as_str(), alice.email.as_str()), ("alice@company.com", "alice@company.com"));
    assert!(alice.enabled && bob.projects == ["project_alpha"]);

    let [Kind::Grant(admin), Kind::Grant(other), Kind::Restriction(write), Kind::Restriction(costly)] = rest
    else {
        panic!("{rest:#?}")
    };
    assert_eq!((admin.principal.as_str(), admin.role.as_str()), ("alice@company.com", "admin"));
    let conditions = admin.conditions.as_ref().unwrap();
    assert!(conditions.mfa_required);
    assert_eq!(conditions.ip_allowlist.as_ref().unwrap().items, ["10.0.0.0/8"]);
    assert_eq!((other.role.as_str(), &other.projects[..]), ("developer", &["project_alpha".to_owned()][..]));
    assert_eq!((write.tools.as_str(), write.require_approval), ("*__production_database_write", true));
    assert_eq!(write.allowed_roles, ["admin", "senior_developer"]);
    assert_eq!(costly.rate_limit, Some(m::RateLimit { count: 10, per: m::RatePeriod::Hour.into() }));
}

#[test]
fn persons_are_only_created_if_missing() {
    let missing: Vec<bool> = document(RBAC).records.iter().map(|wanted| wanted.only_if_missing).collect();
    assert_eq!(missing, [false, false, true, true, false, false, false, false]);
}

#[test]
fn misspelled_word_is_named_with_its_place() {
    let wrong = RBAC.replace("permissions:\n        - UserModify", "permisions:\n        - UserModify");
    let fault = faults(&wrong);
    assert!(fault.starts_with("f.yaml:25:7: \"permisions\""), "{fault}");
    assert!(fault.contains("did you mean \"permissions\"?"), "{fault}");
    let wrong = RBAC.replace("require_approval", "requires_approval");
    assert!(faults(&wrong).contains("f.yaml:56:7: \"requires_approval\""), "{}", faults(&wrong));
}

#[test]
fn two_ends_for_one_archive_are_refused() {
    for (archive, expected) in
        [("expiration: 2555d", "mean the same"), ("retention_days: 2555", "given twice")]
    {
        let fault = faults(&format!(
            "audit_storage: {{secondary: {{bucket: b, retention_days: 365}}, archive: {{{archive}}}}}"
        ));
        assert!(fault.contains(expected), "{fault}");
    }
}
