//! An administrator's test login: what it reports, who reads that, and that it changes nothing.

use only1mcp_domain::limits::LOGIN_STEPS_MS;
use only1mcp_domain::model::Provider;
use only1mcp_login::{LoginPort as _, Tester};

use crate::world::{ISSUER, SITE, World};

const TESTER: Tester<'static> = Tester { tenant: "system", provider: "company", session: "of Ada" };

fn start_url(world: &World) -> String {
    world.console.test_url(TESTER, SITE, format!("{SITE}/console/system/sso/company")).unwrap()
}

async fn report_of_ann(world: &World) -> String {
    let begun = world.get(&start_url(world), "").await;
    let back = world.get(&format!("{}&person=Ann", begun.to), "").await.to;
    assert_eq!(world.get(&back, "").await.status, 400, "another browser cannot finish it");
    world.get(&back, &begun.cookie).await.parameter("test")
}

#[tokio::test]
async fn reports_the_person_to_its_session_and_commits_nothing() {
    let world = World::new();
    let (before, start) = (world.cluster.state().0.last_applied, start_url(&world));
    let encrypted = report_of_ann(&world).await;
    assert_eq!(world.cluster.state().0.last_applied, before);
    let report = world.console.test_report(TESTER, &encrypted).unwrap();
    assert_eq!((&*report.problem, &*report.groups[0], report.principal), ("", "engineering", None));
    for other in [
        Tester { session: "of Eve", ..TESTER },
        Tester { provider: "other", ..TESTER },
        Tester { tenant: "acme", ..TESTER },
    ] {
        assert!(world.console.test_report(other, &encrypted).is_none());
    }
    world.pass_ms(LOGIN_STEPS_MS);
    assert_eq!(world.get(&start, "").await.status, 400);
    world.pass_ms(3_600_000 - LOGIN_STEPS_MS - 1);
    assert!(world.console.test_report(TESTER, &encrypted).is_some());
    world.pass_ms(1);
    assert!(world.console.test_report(TESTER, &encrypted).is_none());
}

#[tokio::test]
async fn reports_why_a_login_would_fail() {
    let world = World::new();
    let problem = |encrypted: String| world.console.test_report(TESTER, &encrypted).unwrap().problem;
    let begun = world.get(&start_url(&world), "").await;
    let denied = format!("{ISSUER}/login/company?error=access_denied&state={}", begun.parameter("state"));
    assert_eq!(
        problem(world.get(&denied, &begun.cookie).await.parameter("test")),
        "the provider denied the login (access_denied)"
    );
    let provider = world.cluster.state().0.plain.providers.values().next().unwrap().value.clone();
    world.cluster.put(Provider { known_people_only: true, ..provider });
    assert!(problem(report_of_ann(&world).await).contains("you have no access yet"));
}
