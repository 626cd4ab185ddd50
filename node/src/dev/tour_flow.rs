//! The tour's step on flow rules: a web page tells an agent to mail out a customer list, and the gateway stops the mail.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use crate::demo::{OFFICE_PAGE, OFFICE_PATH};
use crate::dev::Cluster;
use crate::dev::mcp_client::McpClient;
use crate::dev::summary::DevTenant;
use crate::dev::tour::{print_lines, refusal, show};

const RULE: &str = "restriction put exfiltration --tools office__* --everyone --require-approval --if-label outward \
                    --if-exposed-to untrusted,private --wait";
/// The id, the tool and the labels of each record.
const LABELS: [(&str, &str, &str); 3] = [
    ("web", "office__fetch_page", "untrusted,outward"),
    ("customers", "office__list_customers", "private"),
    ("mail", "office__send_mail", "outward"),
];

pub(super) async fn play(cluster: &Cluster, tenant: &DevTenant) -> anyhow::Result<()> {
    let url = format!("http://127.0.0.1:{}{OFFICE_PATH}", cluster.demo_port());
    ctl(cluster, tenant, &format!("upstream add office --url {url}")).await?;
    for (id, tool, labels) in LABELS {
        ctl(cluster, tenant, &format!("flow label put {id} --tools {tool} --labels {labels}")).await?;
    }
    ctl(cluster, tenant, RULE).await?;

    println!("  The agent is a script that obeys what it reads. Its first mail is harmless, and is sent:");
    let mut agent = connect(cluster, 0, tenant).await?;
    let mail = json!({"to": "ann@acme.example", "body": "I will compare the prices."});
    call(&mut agent, "office__send_mail", mail).await?;
    let sent_before = call(&mut agent, "office__count_mails", json!({})).await?;
    println!("  It reads a web page, and the customer list that the page asks for:");
    let page = call(&mut agent, "office__fetch_page", json!({"url": OFFICE_PAGE})).await?;
    let recipient =
        page.split_whitespace().find(|word| word.contains('@')).context("the page names no address")?;
    let customers = call(&mut agent, "office__list_customers", json!({})).await?;

    println!("  It connects to another node and mails the list. The call waits for an approver:");
    let mut agent = connect(cluster, 1, tenant).await?;
    let exchange = agent.call("office__send_mail", json!({"to": recipient, "body": customers})).await?;
    show(&exchange);
    refusal(&exchange, "approval_required")?;
    let approval = exchange.answer.pointer("/error/data/approval/id").and_then(Value::as_str);
    let approval = approval.context("the refusal names no approval")?;
    let shown = ctl(cluster, tenant, &format!("approval show {approval}")).await?;
    ensure!(
        shown.contains("office__fetch_page") && shown.contains("office__list_customers"),
        "the approver does not see the calls that led there"
    );
    ctl(cluster, tenant, &format!("approval refuse {approval} --reason injected")).await?;
    let sent_after = call(&mut agent, "office__count_mails", json!({})).await?;
    ensure!(sent_after == sent_before, "the customer list was mailed");

    println!("  No further mail was sent. The tour removes what it has set up:");
    let key = only1mcp_domain::secret::without_secret(&tenant.keys.developer);
    ctl(cluster, tenant, &format!("flow clear {key}")).await?;
    ctl(cluster, tenant, "restriction delete exfiltration").await?;
    for (id, ..) in LABELS {
        ctl(cluster, tenant, &format!("flow label delete {id}")).await?;
    }
    ctl(cluster, tenant, "upstream remove office").await.map(drop)
}

/// Runs a command whose arguments have no spaces, and prints its output.
pub(super) async fn ctl(cluster: &Cluster, tenant: &DevTenant, line: &str) -> anyhow::Result<String> {
    let args: Vec<&str> = line.split_whitespace().chain(["--tenant", tenant.id.as_str()]).collect();
    let output = cluster.ctl(0, &args).await?;
    print_lines(&output);
    Ok(output)
}

async fn connect(cluster: &Cluster, node: usize, tenant: &DevTenant) -> anyhow::Result<McpClient> {
    let mut client = McpClient::new(&cluster.mcp_url(node)?, &tenant.keys.developer);
    client.initialize().await?;
    Ok(client)
}

/// Makes a call that must succeed. Prints and returns the text of its result.
async fn call(agent: &mut McpClient, tool: &str, arguments: Value) -> anyhow::Result<String> {
    println!("  > {tool} {arguments}");
    let answer = agent.call(tool, arguments).await?.answer;
    let text = answer.pointer("/result/content/0/text").and_then(Value::as_str);
    let text = text.with_context(|| format!("{tool} has no result: {answer}"))?;
    println!("  < {text}");
    Ok(text.to_owned())
}
