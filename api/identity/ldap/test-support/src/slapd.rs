//! Starts OpenLDAP's server on loopback with a small company in it.
//!
//! `alice` is in `engineering`, which is in `staff`; `bob` is in no group. Mail addresses are `NAME@acme.example`.

use std::collections::HashSet;
use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::Duration;

use ldap3::controls::RawControl;
use ldap3::{Ldap, LdapConnAsync, Mod, dn_escape};
use only1mcp_test_support::peers::{peer, peer_file};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

pub const BASE: &str = "dc=acme,dc=example";
pub const PEOPLE: &str = "ou=people,dc=acme,dc=example";
pub const GROUPS: &str = "ou=groups,dc=acme,dc=example";
pub const BIND_DN: &str = "cn=gateway,dc=acme,dc=example";
pub const BIND_PASSWORD: &str = "the gateway's password";
/// Every person's.
pub const PASSWORD: &str = "a person's password";
pub const SEARCH_FILTER: &str = "(&(objectClass=inetOrgPerson)(uid={username}))";
pub const GROUP_SEARCH_FILTER: &str = "(&(objectClass=groupOfNames)(member={dn}))";
const ADMIN: &str = "cn=admin,dc=acme,dc=example";

pub struct Slapd {
    /// The address for TLS from the first byte.
    pub ldaps: String,
    /// The address for StartTLS.
    pub ldap: String,
    /// Who signed its certificate, in PEM.
    pub authority: String,
    admin: Ldap,
    _process: Process,
    _directory: tempfile::TempDir,
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub fn person(name: &str) -> String {
    format!("uid={},{PEOPLE}", dn_escape(name))
}

pub fn group(name: &str) -> String {
    format!("cn={},{GROUPS}", dn_escape(name))
}

impl Slapd {
    pub async fn start() -> Self {
        Self::start_with(|configuration| configuration).await
    }

    /// `change` is given the text of `slapd.conf`.
    pub async fn start_with(change: impl FnOnce(String) -> String) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let file = |name: &str| directory.path().join(name);
        let (issuer, key) = (new_authority(), KeyPair::generate().unwrap());
        let names = ["127.0.0.1", "loopback.test"].map(String::from);
        let own = CertificateParams::new(names).unwrap().signed_by(&key, &issuer).unwrap();
        fs::write(file("certificate.pem"), own.pem()).unwrap();
        fs::write(file("key.pem"), key.serialize_pem()).unwrap();
        fs::write(file("slapd.conf"), change(configuration(directory.path().to_str().unwrap()))).unwrap();
        // Another test can take a port before the server does.
        for _ in 0..5 {
            let free = [(); 2].map(|()| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
            let [first, second] = free.map(|listener| listener.local_addr().unwrap());
            let (ldap, ldaps) = (format!("ldap://{first}"), format!("ldaps://{second}"));
            let mut command = Command::new(peer("slapd"));
            command.args(["-d", "none", "-h", &format!("{ldap} {ldaps}"), "-f"]).arg(file("slapd.conf"));
            let mut process =
                Process(command.stderr(fs::File::create(file("log")).unwrap()).spawn().unwrap());
            let log = file("log");
            for _ in 0..3000 {
                if process.0.try_wait().unwrap().is_some() {
                    break;
                }
                if fs::read_to_string(&log).unwrap().contains("slapd starting")
                    && let Ok((socket, mut admin)) = Box::pin(LdapConnAsync::new(&ldap)).await
                {
                    tokio::spawn(socket.drive());
                    admin.simple_bind(ADMIN, "admin").await.unwrap().success().unwrap();
                    let slapd = Self {
                        ldaps,
                        ldap,
                        authority: issuer.pem(),
                        admin,
                        _process: process,
                        _directory: directory,
                    };
                    slapd.add_company().await;
                    return slapd;
                }
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        }
        panic!("slapd does not start:\n{}", fs::read_to_string(file("log")).unwrap());
    }

    async fn add_company(&self) {
        self.add(BASE, "domain", &[]).await;
        self.add(PEOPLE, "organizationalUnit", &[]).await;
        self.add(GROUPS, "organizationalUnit", &[]).await;
        self.add(BIND_DN, "person", &[("sn", "gateway"), ("userPassword", BIND_PASSWORD)]).await;
        self.add_person("alice").await;
        self.add_person("bob").await;
        self.add_group("engineering", &person("alice")).await;
        self.add_group("staff", &group("engineering")).await;
    }

    pub async fn add_person(&self, name: &str) {
        let mail = format!("{name}@acme.example");
        let attributes = [
            ("cn", name),
            ("displayName", name),
            ("sn", "Acme"),
            ("mail", &mail),
            ("userPassword", PASSWORD),
        ];
        self.add(&person(name), "inetOrgPerson", &attributes).await;
    }

    pub async fn add_group(&self, name: &str, member_dn: &str) {
        self.add(&group(name), "groupOfNames", &[("member", member_dn)]).await;
    }

    /// Both by their short names.
    pub async fn remove_member(&self, group_name: &str, name: &str) {
        // A group must keep a member, so one who does not exist takes the place.
        let (leaving, nobody) = (person(name), person(&format!("not-{name}")));
        let changes = vec![
            Mod::Add("member", HashSet::from([&*nobody])),
            Mod::Delete("member", HashSet::from([&*leaving])),
        ];
        self.admin.clone().modify(&group(group_name), changes).await.unwrap().success().unwrap();
    }

    pub async fn rename_person(&self, name: &str, new_name: &str) {
        let renamed = person(new_name);
        let rdn = renamed.split(',').next().unwrap();
        self.admin.clone().modifydn(&person(name), rdn, true, None).await.unwrap().success().unwrap();
    }

    pub async fn delete_person(&self, name: &str) {
        self.admin.clone().delete(&person(name)).await.unwrap().success().unwrap();
    }

    pub async fn add(&self, dn: &str, class: &str, attributes: &[(&str, &str)]) {
        let mut all = vec![("objectClass", HashSet::from([class, "extensibleObject"]))];
        all.extend(attributes.iter().map(|(name, value)| (*name, HashSet::from([*value]))));
        self.admin.clone().add(dn, all).await.unwrap().success().unwrap();
    }

    pub async fn set(&self, dn: &str, attribute: &str, values: &[impl AsRef<[u8]>]) {
        let change = Mod::Replace(attribute.as_bytes(), values.iter().map(AsRef::as_ref).collect());
        // The "relax rules" control permits writing operational attributes.
        let relax = RawControl { ctype: "1.3.6.1.4.1.4203.666.5.12".to_owned(), crit: false, val: None };
        self.admin.clone().with_controls(relax).modify(dn, vec![change]).await.unwrap().success().unwrap();
    }
}

pub fn new_authority() -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, "Acme");
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

/// As Active Directory does, it takes a bind without a password, and gives long answers only in pages. Only the bind
/// account reads, and only over TLS.
fn configuration(directory: &str) -> String {
    let find = |places: &[&str]| {
        let roots = [peer_file("slapd"), PathBuf::from("/")];
        let mut all = roots.iter().flat_map(|root| places.iter().map(|place| root.join(place)));
        all.find(|place| place.is_dir())
            .expect("slapd's schemas or modules are missing")
            .display()
            .to_string()
    };
    let schemas = find(&["etc/ldap/schema", "etc/openldap/schema"]);
    let modules = find(&["usr/lib/ldap", "usr/lib64/openldap", "usr/lib/openldap"]);
    format!(
        r#"include "{schemas}/core.schema"
include "{schemas}/cosine.schema"
include "{schemas}/inetorgperson.schema"
include "{schemas}/nis.schema"
modulepath "{modules}"
moduleload back_mdb
moduleload memberof
moduleload ppolicy
TLSCertificateFile "{directory}/certificate.pem"
TLSCertificateKeyFile "{directory}/key.pem"
allow bind_anon_dn
sizelimit size.soft=250 size.hard=250 size.prtotal=unlimited
database mdb
suffix "{BASE}"
rootdn "{ADMIN}"
rootpw admin
directory "{directory}"
dbnosync
index objectClass,member eq
access to attrs=userPassword by tls_ssf=128 auth
access to * by dn.exact="{BIND_DN}" tls_ssf=128 read
overlay memberof
overlay ppolicy
"#
    )
}
