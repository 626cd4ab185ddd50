//! The page of an approval: who gets its buttons, and what it shows of a stranger's arguments.

use only1mcp_domain::command::{Actor, Command};
use only1mcp_domain::ids::{BudgetId, Digest, RecordId, TenantId};
use only1mcp_domain::limits::{APPROVAL_ARGUMENTS_BYTES_MAX, APPROVAL_REASON_BYTES_MAX, LOGIN_STEPS_MS};
use only1mcp_domain::model::{
    ApprovalChange, ApprovalStatus, ApprovalStep, Approvers, Budget, Confidential, Constraints, Dimension,
    Measure, PeriodKind, Role, ToolRestriction,
};
use only1mcp_login::{ConsoleSite, LoginPort as _};

use crate::browser::{Browser, PASSWORD};
use crate::factors::{add_app, next_code};
use crate::records;
use crate::world::{ISSUER, World};

const APPROVE: [(&str, &str); 3] =
    [("decision", "approve"), ("duration", "0"), ("comment", "fine,\r\nthanks")];

/// Pat may approve, and root's call waits as `one`.
async fn with_call(arguments: &str) -> World {
    let world = World::with_pat().await;
    world.cluster.put(records::role("system", "boss", &["ServerView"], &[]));
    world.cluster.put(records::grant("system", "pat-boss", "pat", "boss"));
    world.cluster.put(ToolRestriction {
        tenant: TenantId::system(),
        id: records::rule_id("asks"),
        tools: records::glob("db__*"),
        when: None,
        allowed_roles: Vec::new(),
        everyone: true,
        rate_limit: None,
        require_approval: true,
        approvers: Approvers { roles: vec![records::role_id("boss")], ..Approvers::default() },
        approval_ms: 0,
        observe: false,
        description: String::new(),
    });
    let step = ApprovalStep::Park {
        item: "db__drop".to_owned(),
        digest: Digest::default(),
        rule: records::rule_id("asks"),
        secrets: Confidential::new(arguments.to_owned()),
        agent: None,
    };
    let change = ApprovalChange {
        tenant: TenantId::system(),
        id: RecordId::new("one").unwrap(),
        encrypted_item: None,
        step,
    };
    let root = Actor { principal: records::principal_id("root"), ..records::node(1) };
    world.cluster.command(root, Command::Approval(Box::new(change)));
    world
}

fn link() -> String {
    format!("{ISSUER}/approvals/one")
}

async fn opened(world: &World) -> Browser<'_> {
    let mut browser = world.browser();
    browser.open(&link()).await.log_in(PASSWORD).await;
    browser
}

fn status(world: &World) -> ApprovalStatus {
    world.cluster.state().0.approval(&TenantId::system(), &RecordId::new("one").unwrap()).unwrap().status
}

#[tokio::test(start_paused = true)]
async fn link_of_a_refusal_asks_for_more_after_a_login() {
    let world = World::with_pat().await;
    let budget = Budget {
        tenant: TenantId::system(),
        id: BudgetId::new("a/b+c").unwrap(),
        scope: Default::default(),
        per: Some(Dimension::Principal),
        measure: Measure::Calls,
        period: PeriodKind::Total,
        zone: String::new(),
        amount: 2,
        hard: true,
        earlier: None,
        is_tier: true,
        description: String::new(),
        created_at: Default::default(),
        created_by: "root".to_owned(),
    };
    world.cluster.put(budget.clone());
    let account = budget.account("pat".into(), Default::default());
    let link = world.cluster.state().0.increase_page(&account).unwrap();
    let mut browser = world.browser();
    browser.open(&link).await.log_in(PASSWORD).await.says("Additional amount (calls)");
    let typed = |amount| [("amount", amount), ("reason", "a deadline")];
    browser.press("Send request", &typed("5USD")).await.says("The amount must be a number");
    browser
        .clone()
        .press("Send request", &[("amount", "5"), ("reason", "x"), ("request", "")])
        .await
        .says("a password");
    assert!(world.cluster.state().0.plain.approvals.is_empty());
    browser
        .press("Send request", &typed("5"))
        .await
        .says("Budget increase of 5 calls on a/b+c")
        .says("is waiting");
    assert!(!browser.page.text.contains("Your decision"));

    browser.open(&link).await;
    let mut tenant = world.cluster.state().0.tenants.values().next().unwrap().value.clone();
    tenant.network_config.ip_allowlist = vec!["198.51.100.0/24".parse().unwrap()];
    world.cluster.put(tenant);
    world.come_from("203.0.113.7");
    browser.press("Send request", &typed("6")).await.says("ip_not_allowed");
}

#[tokio::test(start_paused = true)]
async fn arguments_are_shown_whole_and_as_text() {
    let sent = "{\"a\":1,\"a\":[12345678901234567890123,{}],\"b\":\"</pre>\\\\\",\"c\":\"x\u{202e}\u{e0041}, e\u{301}\"}";
    let world = with_call(sent).await;
    let page = opened(&world).await.page.text;
    let shown = page.split("code>").nth(1).unwrap().replace("&quot;", "'");
    let wanted = "{\n  'a': 1,\n  'a': [\n    12345678901234567890123,\n    {}\n  ],\n  'b': '&lt;/pre&gt;\\\\',\n  \
                  'c': 'x\\u202e\\udb40\\udc41, e\\u0301'\n}</";
    assert_eq!(shown, wanted);
    let world = with_call(&"[".repeat(APPROVAL_ARGUMENTS_BYTES_MAX)).await;
    assert!(opened(&world).await.says("Approve").page.text.len() < 20 * APPROVAL_ARGUMENTS_BYTES_MAX);
}

#[tokio::test(start_paused = true)]
async fn decision_takes_a_reason_and_a_login_that_lasts() {
    let world = with_call("{}").await;
    let mut browser = opened(&world).await;
    let (longest, longer) =
        ("r".repeat(APPROVAL_REASON_BYTES_MAX), "r".repeat(APPROVAL_REASON_BYTES_MAX + 1));
    for (name, value) in
        [("comment", " "), ("comment", &longer), ("decision", ""), ("duration", "9999999999999")]
    {
        browser
            .press("Approve", &[&APPROVE[..], &[(name, value)]].concat())
            .await
            .says("Nothing was decided");
    }
    world.pass_ms(LOGIN_STEPS_MS);
    browser.press("Approve", &APPROVE).await.says("your login has expired");
    assert_eq!(status(&world), ApprovalStatus::Waiting);
    let refusal = [("decision", "reject"), ("comment", &longest)];
    browser.log_in(PASSWORD).await.press("Reject", &refusal).await.says("You rejected");
    assert!(!browser.open(&link()).await.says("Rejected").page.text.contains("<form"));
}

#[tokio::test(start_paused = true)]
async fn second_factor_cannot_be_walked_around() {
    let world = with_call(r#"{"table":"hush"}"#).await;
    let mut weak = opened(&world).await;
    let (secret, _) = add_app(&world, &mut world.account().await).await;

    // Pat has a factor now, and this login has not shown it yet.
    let mut waiting = opened(&world).await;
    let request = waiting.says("Verify your second factor").page.request();
    let mut hasty = waiting.clone();
    hasty.cookies.insert("only1mcp-approver".to_owned(), request.clone());
    hasty.open(&link()).await.says("Log in to see");
    hasty.page = weak.page.clone();
    hasty.press("Approve", &[&APPROVE[..], &[("request", &request)]].concat()).await.says("not logged in");

    let constraints = Constraints { mfa_required: true, ..Constraints::default() };
    world.cluster.put(Role { constraints, ..records::role("system", "boss", &["ServerView"], &[]) });
    assert!(
        !weak.press("Approve", &APPROVE).await.says("only with a second factor").page.text.contains("hush")
    );
    assert_eq!(status(&world), ApprovalStatus::Waiting);

    waiting.press("Code from your app", &[("code", &next_code(&world, &secret))]).await.says("hush");
    waiting.press("Approve", &APPROVE).await.says("You approved");
    assert_eq!(status(&world), ApprovalStatus::Approved);
}

#[tokio::test]
async fn link_leads_to_the_console_only_where_everyone_reaches_it() {
    let (path, url) =
        ("/console/system/approvals/one", "https://console.example/console/system/approvals/one");
    for (is_on_http_port, has_url, redirect, is_offered) in [
        (true, false, path, false),
        (true, true, url, false),
        (false, true, "", true),
        (false, false, "", false),
    ] {
        let origin = has_url.then(|| "https://console.example".to_owned());
        let world = World::new().with_console(ConsoleSite { is_on_http_port, origin });
        let page = world.get(&link(), "").await;
        assert_eq!((&*page.to, page.text.contains(url)), (redirect, is_offered));
        assert!(world.get(&format!("{}?console=no", link()), "").await.text.contains("Log in to see"));
    }
}
