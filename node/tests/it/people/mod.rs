//! People log in with a real browser and the official TypeScript client, each request on another of three nodes, at real
//! providers of every type.

mod behind_proxy;
mod company;
mod office;
mod own;
mod provisioning;
#[path = "../../../../api/identity/ldap/tests/it/slapd.rs"]
#[expect(dead_code, reason = "shared with the tests of LDAP, which need more of it")]
mod slapd;
mod specification;
