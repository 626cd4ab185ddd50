//! Requests every route as every built-in role, as another tenant's administrator, and without a session.
//!
//! `matrix.txt` says who gets in. It is reviewed by people, so a route that forgets its permission cannot go unnoticed.
//! `UPDATE_GOLDEN=1` rewrites it.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use futures_util::future::join_all;
use hyper::Method;
use only1mcp_console::{RouteInfo, routes};
use only1mcp_domain::model::BUILT_IN_ROLES;

use super::browser::{Browser, assert_hardened, header};
use crate::cluster::Cluster;

const MATRIX: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/console/matrix.txt");
const LEGEND: &str =
    "# Who can use each route of acme's console: `yes`, or `-` for 403. Written by matrix.rs.\n";

/// Pages are requested for records that exist. Forms name none, so that they change nothing.
pub fn url(route: &RouteInfo) -> String {
    let is_form = route.method == Method::POST;
    let mut parent = "";
    let segments = route.path.split('/').map(|segment| {
        let filled = match (std::mem::replace(&mut parent, segment), segment) {
            (_, "{kind}") => "role",
            _ if !segment.starts_with('{') => segment,
            _ if is_form => "99",
            (_, "{index}") | ("nodes", _) => "1",
            ("upstreams", _) => "demo",
            ("models", _) => "demo-model",
            ("tenants", _) => "acme",
            ("tools", _) => "demo__echo",
            _ => "developer",
        };
        filled.to_owned()
    });
    format!("/console/acme/{}", segments.collect::<Vec<_>>().join("/"))
}

fn sorted_routes() -> Vec<&'static RouteInfo> {
    let mut routes: Vec<_> = routes().collect();
    routes.sort_by_key(|route| (route.path, route.method.as_str()));
    routes
}

/// Returns the status of each route, or 0 for a redirect to the login.
async fn statuses(mut browser: Browser) -> Vec<u16> {
    let (mut statuses, token) = (Vec::new(), format!("_csrf={}", browser.token));
    for route in sorted_routes() {
        let form = if route.method == Method::POST { token.as_str() } else { "" };
        let answer = browser.send(route.method.clone(), &url(route), &[], form).await;
        let what = format!("{} {}", route.method, url(route));
        assert_hardened(&answer, &what);
        let is_sound = answer.status < 500 && !answer.text().contains("CSRF_REJECTED");
        assert!(is_sound, "{what}: {} {}", answer.status, answer.text().split("<main").last().unwrap());
        let needs_login = header(&answer, "location").starts_with("/console/-/login?tenant=acme");
        statuses.push(if needs_login { 0 } else { answer.status });
    }
    statuses
}

pub async fn routes_answer_each_role_as_the_matrix_says(cluster: &Cluster) {
    let names = [&["operator"], BUILT_IN_ROLES.as_slice()].concat();
    let key = |name: &&str| if *name == "operator" { cluster.root_key() } else { cluster.key(name) };
    let stranger = cluster.file["tenants"][1]["keys"]["admin"].as_str().unwrap().to_owned();
    let keys = names.iter().map(key).chain([stranger]);
    let mut columns =
        join_all(keys.map(async |key| statuses(Browser::with_key(cluster, &key).await).await)).await;

    let (of_stranger, of_nobody) = (columns.pop().unwrap(), statuses(Browser::new(cluster)).await);
    let line = |route: &str, cells: Vec<&str>| {
        let cells = cells.iter().fold(String::new(), |text, cell| format!("{text}{cell:<11}"));
        format!("{route:<56}{}", cells.trim_end())
    };
    let mut actual = format!("{LEGEND}{}\n", line("route", names.clone()));
    for (row, route) in sorted_routes().into_iter().enumerate() {
        let name = format!("{:<5}{}", route.method.as_str(), route.path);
        // INVARIANT: P7
        assert_eq!(
            (of_stranger[row], of_nobody[row]),
            (403, 0),
            "{name} for another tenant, and without a session"
        );
        let cell = |column: &Vec<u16>| match column[row] {
            0 | 401 => panic!("{name} has ended a session"),
            403 => "-",
            _ => "yes",
        };
        writeln!(actual, "{}", line(&name, columns.iter().map(cell).collect())).unwrap();
    }
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(MATRIX, &actual).unwrap();
    }
    let expected = std::fs::read_to_string(MATRIX).unwrap();
    let [expected, actual] = [&expected, &actual].map(|text| text.lines().collect::<BTreeSet<_>>());
    let removed = expected.difference(&actual).map(|line| format!("- {line}\n"));
    let changes: String =
        removed.chain(actual.difference(&expected).map(|line| format!("+ {line}\n"))).collect();
    assert!(
        changes.is_empty(),
        "access differs from {MATRIX}; if that is intended, set UPDATE_GOLDEN=1:\n{changes}"
    );
}

pub async fn every_form_needs_its_token_and_origin(cluster: &Cluster) {
    let mut browser = Browser::with_key(cluster, &cluster.root_key()).await;
    let other = Browser::with_key(cluster, &cluster.root_key()).await;
    let (own_token, other_token) = (format!("_csrf={}", browser.token), format!("_csrf={}", other.token));
    let attempts: [(&str, &[(&str, &str)]); 4] = [
        ("", &[]),
        (&other_token, &[]),
        (&own_token, &[("origin", "https://other.example")]),
        (&own_token, &[("sec-fetch-site", "same-site")]),
    ];
    let forms = routes().filter(|route| route.method == Method::POST).map(url);
    for url in forms.chain(["/console/-/logout".to_owned()]) {
        for (form, headers) in attempts {
            let answer = browser.send(Method::POST, &url, headers, form).await;
            assert!(answer.status == 403 && answer.text().contains("CSRF_REJECTED"), "{url} {headers:?}");
        }
    }

    let (mut new, key) = (Browser::new(cluster), format!("key={}", cluster.root_key()));
    for _ in ["without the cookie", "with the cookie of the page that refused"] {
        assert_eq!(new.send(Method::POST, "/console/-/login", &[], &key).await.status, 403);
    }
    assert_eq!(new.post("/console/-/login", &key, &[("sec-fetch-site", "cross-site")]).await.status, 403);
    assert!(!new.cookies.contains_key("only1mcp-console"));

    // A tool needs no token, but a proxy may add the header to a browser's request.
    let bearer = format!("Bearer {}", cluster.root_key());
    for (site, status) in [("none", 404), ("cross-site", 403)] {
        let headers = [("authorization", bearer.as_str()), ("sec-fetch-site", site)];
        assert_eq!(new.send(Method::POST, "/console/acme/absent", &headers, "").await.status, status);
    }
}
