//! People log in at their company's provider: the official client finds the way by itself, each step on another node.

use hyper::Method;
use serde_json::{Value, json};

use crate::cluster::{BINARY, Cluster, eventually};
use crate::http;
use crate::laptop::Laptop;
use crate::mcp::{Client, Exchange};
use crate::peers::{run, succeed};
use crate::tokens::{LOGIN, Provider};

/// What a client holds after a login.
struct Tokens {
    access: String,
    refresh: String,
    client: String,
}

struct Company<'c> {
    cluster: &'c Cluster,
    provider: &'c Provider,
}

pub async fn people_log_in_with_the_official_client(cluster: &Cluster, provider: &Provider) {
    let company = register(cluster, provider).await;
    company.provider_is_tried().await;
    company.programs_log_in_with_their_key().await;
    company.token_for_a_virtual_server_works_only_there().await;
    company.person_administers_after_a_login().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_logins_follow_changes_at_the_provider() {
    let cluster = Cluster::start(29).await;
    let provider = Provider::start(22_990, &format!("{}/t/acme/login/company", cluster.http_url(1))).await;
    let company = register(&cluster, &provider).await;
    company.groups_give_and_take_roles().await;
    company.stolen_refresh_token_ends_the_login().await;
    company.whoever_leaves_the_company_is_out().await;
    company.expected_person_is_known_by_mail_address().await;
    company.offboarding_an_address_ends_its_twins().await;
}

/// Makes `provider` an identity provider of the tenant `acme`.
async fn register<'c>(cluster: &'c Cluster, provider: &'c Provider) -> Company<'c> {
    let file = cluster.path("providers.yaml").display().to_string();
    let record = format!(
        "providers:\n  - id: company\n    issuer: {}\n    client_id: gateway\n    client_secret: ${{SECRET}}\n    \
         scopes: [email, profile, groups]\n    address: {}\n    roles: {{engineering: developer}}\n    \
         mail_domains: [acme.example]\n",
        provider.issuer(),
        cluster.http_url(1),
    );
    std::fs::write(&file, record).unwrap();
    let apply = ["apply", "-f", &file, "--tenant", "acme", "--wait"];
    cluster.try_ctl_in(1, &cluster.root_key(), &apply, &[("SECRET", "secret")]).await.unwrap();
    let shown = cluster.ctl(2, &["get", "provider", "company", "--tenant", "acme"]).await.to_string();
    assert!(shown.contains("client_id") && !shown.contains("secret\""), "{shown}");
    Company { cluster, provider }
}

impl Company<'_> {
    /// `ctl login` administers in the name of the person.
    async fn person_administers_after_a_login(&self) {
        let cluster = self.cluster;
        let config = cluster.path("config").display().to_string();
        let environment = [("XDG_CONFIG_HOME", config.as_str()), ("ONLY1MCP_KEY", "")];
        let endpoint = |node| format!("https://127.0.0.1:{}", cluster.http_port(node) + 2);
        let mut login = tokio::process::Command::new(BINARY);
        login.args(["ctl", "login", "--no-browser", &self.url(1)]).envs(environment).kill_on_drop(true);
        login.env("ONLY1MCP_ENDPOINT", [1, 2, 3].map(endpoint).join(","));
        assert!(Laptop::complete_login(&mut login, "Ann").await.contains("wants to administer acme"));

        let whoami = async |node| cluster.try_ctl_in(node, "", &["whoami"], &environment).await;
        for node in 1..=3 {
            let who = whoami(node).await.unwrap().to_string();
            assert!(who.contains("example-") && who.contains("developer"), "{who}");
        }
        let args = ["whoami", "--endpoint", "https://127.0.0.1:1"];
        let refused = cluster.try_ctl_in(1, "", &args, &environment).await.unwrap_err();
        assert!(refused.contains("not for https://127.0.0.1:1"), "{refused}");
        // Such a token uses no tool, and one for tools does not administer.
        let files =
            std::fs::read_dir(cluster.path("config/only1mcp")).unwrap().map(|entry| entry.unwrap().path());
        let saved: String = files.map(|path| std::fs::read_to_string(path).unwrap()).collect();
        let saved: Value = serde_json::from_str(&saved).unwrap();
        let token = saved["access_token"].as_str().unwrap();
        assert_eq!(Client::new(&self.url(1), token).initialize().await.status, 401);
        self.change("dora", "groups=engineering").await;
        let tools = self.log_in("dora").await;
        let refused = cluster.try_ctl_in(1, &tools.access, &["whoami"], &[]).await.unwrap_err();
        assert!(refused.contains("KEY_SCOPE"), "{refused}");

        cluster.try_ctl_in(2, "", &["logout"], &environment).await.unwrap();
        assert!(whoami(3).await.is_err());
        assert_eq!(Client::new(&self.url(1), token).initialize().await.status, 401);
    }

    fn url(&self, node: usize) -> String {
        format!("{}/t/acme/mcp", self.cluster.http_url(node))
    }

    async fn change(&self, name: &str, how: &str) {
        let answer =
            http::get(&format!("{}/people/{name}?{how}", self.provider.issuer()), None).await.unwrap();
        assert_eq!(answer.text(), "done");
    }

    /// The arguments with which the official client logs somebody in, with a browser that gets each page from another
    /// node.
    fn arguments(&self, name: &str) -> [String; 4] {
        let nodes: Vec<String> = (1..=3).map(|node| self.cluster.http_url(node)).collect();
        [LOGIN.to_owned(), self.url(1), name.to_owned(), nodes.join(",")]
    }

    async fn log_in(&self, name: &str) -> Tokens {
        let arguments = self.arguments(name);
        let output = succeed("mcp-python", &arguments.each_ref().map(String::as_str)).await;
        let output: Value = serde_json::from_str(&output).unwrap();
        let text = |name: &str| output[name].as_str().unwrap().to_owned();
        Tokens { access: text("access"), refresh: text("refresh"), client: text("client") }
    }

    async fn ask_token(&self, node: usize, tokens: &Tokens) -> Result<Tokens, String> {
        let Tokens { refresh, client, .. } = tokens;
        let form = format!("grant_type=refresh_token&refresh_token={refresh}&client_id={client}");
        let url = format!("{}/t/acme/token", self.cluster.http_url(node));
        let headers = [("content-type", "application/x-www-form-urlencoded")];
        let answer = http::send(Method::POST, &url, &headers, form).await.unwrap();
        let output = answer.json();
        let text = |name: &str| output[name].as_str().unwrap_or_default().to_owned();
        match answer.status {
            200 => Ok(Tokens {
                access: text("access_token"),
                refresh: text("refresh_token"),
                client: client.clone(),
            }),
            _ => Err(text("error")),
        }
    }

    async fn call(&self, node: usize, tokens: &Tokens) -> Exchange {
        let mut client = Client::new(&self.url(node), &tokens.access);
        assert_eq!(client.initialize().await.status, 200);
        client.call("demo__echo", json!({"text": "hello"})).await
    }

    async fn is_out(&self, tokens: &Tokens) {
        for node in 1..=3 {
            eventually(&format!("node {node} refuses the login"), async || {
                Client::new(&self.url(node), &tokens.access).initialize().await.status != 200
            })
            .await;
        }
    }

    async fn groups_give_and_take_roles(&self) {
        self.change("eve", "groups=engineering,choir").await;
        let tokens = self.log_in("eve").await;
        for node in 1..=3 {
            assert_eq!(self.call(node, &tokens).await.text(), Some("hello"), "node {node}");
        }
        // Her name is sealed, and so is the address that she came from.
        let logins = ["audit", "query", "--tenant", "acme", "--kind", "LoginSuccess"];
        let first = self.cluster.ctl(2, &logins).await;
        let mut events = first.as_array().unwrap().iter().map(Value::to_string);
        let first = events.find(|event| event.contains(r#"["first_login","created"]"#)).unwrap();
        let (stored, opened) = first.split_once(r#""personal":"#).unwrap();
        for personal in ["eve of Acme", "127.0.0.1"] {
            assert!(!stored.contains(personal) && opened.contains(personal), "{first}");
        }
        // So is her client's name: an export lists only encrypted texts in this way.
        let file = self.cluster.path("logins.jsonl").display().to_string();
        self.cluster.ctl(2, &["audit", "export", "--all-tenants", "--file", &file]).await;
        let chain = std::fs::read_to_string(file).unwrap();
        assert!(chain.lines().any(|line| line.contains("first_login") && line.contains("details.client")));
        self.change("eve", "groups=choir").await;
        let tokens = self.ask_token(2, &tokens).await.unwrap();
        let refused = self.call(3, &tokens).await;
        assert_eq!(refused.refusal(), Some("no_permission"), "{}", refused.answer);
        // Somebody without a role gets in, and may do nothing.
        let arguments = self.arguments("bob");
        let refused = run("mcp-python", &arguments.each_ref().map(String::as_str)).await.unwrap_err();
        assert!(refused.contains("no_permission"), "{refused}");
    }

    async fn stolen_refresh_token_ends_the_login(&self) {
        self.change("eve", "groups=engineering").await;
        let first = self.log_in("eve").await;
        let second = self.ask_token(1, &first).await.unwrap();
        // A client that did not get the answer asks again.
        let again = self.ask_token(3, &first).await.unwrap();
        let third = self.ask_token(2, &again).await.unwrap();
        assert_eq!(self.call(1, &third).await.text(), Some("hello"));
        assert_eq!(self.ask_token(2, &first).await.err().as_deref(), Some("invalid_grant"));
        self.is_out(&third).await;
        assert_eq!(self.ask_token(1, &third).await.err().as_deref(), Some("invalid_grant"));
        drop(second);
    }

    /// A program gets short tokens for its API key.
    async fn programs_log_in_with_their_key(&self) {
        let key = self.cluster.key("developer");
        let url = format!("{}/t/acme/token", self.cluster.http_url(2));
        let ask = async |secret: &str| {
            let form = format!("grant_type=client_credentials&client_id=any&client_secret={secret}");
            http::send(Method::POST, &url, &[], form).await.unwrap().json()
        };
        let access = ask(&key).await["access_token"].as_str().unwrap().to_owned();
        let tokens = Tokens { access, refresh: String::new(), client: String::new() };
        assert_eq!(self.call(3, &tokens).await.text(), Some("hello"));
        assert_eq!(ask("o1_none").await["error"], "invalid_client");
    }

    async fn token_for_a_virtual_server_works_only_there(&self) {
        let file = self.cluster.path("servers.yaml").display().to_string();
        let servers = "virtual_servers: [{id: desk, upstream: demo}, {id: lab, upstream: demo}]";
        std::fs::write(&file, servers).unwrap();
        self.cluster.ctl(1, &["apply", "-f", &file, "--tenant", "acme", "--wait"]).await;
        let at = |path: &str| format!("{}/t/acme/{path}", self.cluster.http_url(1));
        let post = async |form: String| http::send(Method::POST, &at("token"), &[], form).await.unwrap();
        let ask = async |path: &str| {
            let (key, resource) = (self.cluster.key("developer"), at(path));
            let form = format!(
                "grant_type=client_credentials&client_id=any&client_secret={key}&resource={resource}"
            );
            post(form).await.json()["access_token"].as_str().unwrap().to_owned()
        };
        let (whole, desk) = (ask("mcp").await, ask("s/desk/mcp").await);
        for token in [&whole, &desk] {
            let mut client = Client::new(&at("s/desk/mcp"), token);
            assert_eq!(client.initialize().await.status, 200);
            assert_eq!(client.call("echo", json!({"text": "hello"})).await.text(), Some("hello"));
        }

        let (bearer, refusal) = (format!("Bearer {desk}"), "only for the virtual server desk");
        let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
        for path in ["mcp", "s/lab/mcp", "v1/chat/completions", "api/Principals/WhoAmI"] {
            let answer = http::send(Method::POST, &at(path), &headers, "{}".to_owned()).await.unwrap();
            assert!(answer.status == 401 && answer.text().contains(refusal), "{path}: {}", answer.text());
        }
        let run = post(format!(
            "grant_type=urn:ietf:params:oauth:grant-type:token-exchange&subject_token={desk}\
             &subject_token_type=urn:ietf:params:oauth:token-type:access_token"
        ));
        let run = run.await.text();
        assert!(run.contains(refusal), "{run}");

        // Neither request can be met, so it must not get a credential for the whole tenant.
        let (desk, lab, key) = (at("s/desk/mcp"), at("s/lab/mcp"), self.cluster.key("developer"));
        let two = format!("client_credentials&client_id=any&client_secret={key}&resource={lab}");
        let exchange = format!("urn:ietf:params:oauth:grant-type:token-exchange&subject_token={key}");
        for (form, refusal) in [(two, "invalid_target"), (exchange, "limited to a virtual server")] {
            let answer = post(format!("grant_type={form}&resource={desk}")).await.text();
            assert!(answer.contains(refusal), "{answer}");
        }
    }

    async fn provider_is_tried(&self) {
        let test = async |id: &str| {
            let args = ["provider", "test", id, "--tenant", "acme"];
            self.cluster.try_ctl(1, &self.cluster.root_key(), &args).await
        };
        assert_eq!(test("company").await.unwrap()["works"], true);
        assert_eq!(test("example").await.unwrap()["works"], true);
        let file = self.cluster.path("wrong.yaml").display().to_string();
        let common = format!(
            "address: 'http://127.0.0.1:1', client_id: gateway, issuer: '{}'",
            self.provider.issuer()
        );
        let text = format!("providers: [{{id: wrong, client_secret: other, scopes: [wheels], {common}}}]");
        std::fs::write(&file, text).unwrap();
        self.cluster.ctl(1, &["apply", "-f", &file, "--tenant", "acme", "--wait"]).await;
        let output = test("wrong").await.unwrap_err();
        assert!(
            output.contains("does not support the scope") && output.contains("client_secret"),
            "{output}"
        );
        self.cluster.ctl(1, &["delete", "provider", "wrong", "--tenant", "acme", "--wait"]).await;
    }

    async fn whoever_leaves_the_company_is_out(&self) {
        let tokens = self.log_in("eve").await;
        self.change("eve", "out").await;
        self.is_out(&tokens).await;
        let tokens = self.log_in("eve").await;
        let create = ["key", "create", "--tenant", "acme", "--principal", "eve@acme.example", "--wait"];
        let access = self.cluster.ctl(1, &create).await["key"].as_str().unwrap().to_owned();
        let key = Tokens { access, refresh: String::new(), client: String::new() };
        self.change("eve", "left").await;
        assert_eq!(self.ask_token(3, &tokens).await.err().as_deref(), Some("invalid_grant"));
        self.is_out(&tokens).await;
        self.is_out(&key).await;
        self.change("eve", "groups=engineering").await;
        self.log_in("eve").await;
        eventually("a login revives the key", async || {
            Client::new(&self.url(2), &key.access).initialize().await.status == 200
        })
        .await;
        assert_eq!(self.call(2, &key).await.text(), Some("hello"));
    }

    /// Only a directory can still give one address to two people.
    async fn offboarding_an_address_ends_its_twins(&self) {
        let (cluster, address) = (self.cluster, self.cluster.http_url(1));
        let ctl = async |line: &str| crate::mail_addresses::in_acme(cluster, line).await;
        let records = json!({
            "principals": [{"id": "directory", "kind": "service"}],
            "providers": [{"id": "own", "type": "password", "address": address, "scim_principal": "directory"}],
        });
        let file = cluster.path("directory.json");
        std::fs::write(&file, records.to_string()).unwrap();
        ctl(&format!("apply -f {} --wait", file.display())).await.unwrap();
        let key = ctl("key create --principal directory --wait").await.unwrap();
        let (url, bearer) =
            (format!("{address}/t/acme/scim/own/Users"), format!("Bearer {}", key["key"].as_str().unwrap()));
        let mut keys = Vec::new();
        for name in ["one", "two"] {
            let user = json!({"userName": name, "emails": [{"value": "twins@acme.example"}]}).to_string();
            let created =
                http::send(Method::POST, &url, &[("authorization", &bearer)], user).await.unwrap().json();
            let line = format!("key create --principal {} --wait", created["id"].as_str().unwrap());
            keys.push(ctl(&line).await.unwrap()["id"].clone());
        }
        let refused = ctl("key create --principal twins@acme.example").await.unwrap_err();
        assert!(refused.contains("use one of these ids"), "{refused}");
        let done = ctl("principal offboard twins@acme.example").await.unwrap();
        assert!(keys.iter().all(|id| done["revoked_keys"].as_array().unwrap().contains(id)), "{done}");
    }

    async fn expected_person_is_known_by_mail_address(&self) {
        let tenant = ["--tenant", "acme", "--wait"];
        let own = async |args: &[&str]| self.cluster.ctl(1, &[args, &tenant].concat()).await;
        own(&["principal", "create", "carol", "--email", "Carol@acme.example"]).await;
        own(&["grant", "create", "--principal", "carol", "--role", "developer"]).await;
        let tokens = self.log_in("carol").await;
        assert_eq!(self.call(2, &tokens).await.text(), Some("hello"));
        let logins = ["audit", "query", "--tenant", "acme", "--principal", "carol", "--kind", "LoginSuccess"];
        let logins = self.cluster.ctl(3, &logins).await.to_string();
        assert!(logins.contains("login.create") && logins.contains("expected"), "{logins}");
        // INVARIANT: P4
        own(&["principal", "logout", "carol"]).await;
        self.is_out(&tokens).await;
        let tokens = self.log_in("carol").await;
        own(&["principal", "disable", "carol"]).await;
        self.is_out(&tokens).await;
    }
}
