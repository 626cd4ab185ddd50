//! A node with two people, a model provider and a price map on loopback.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::routing::{get, post};
use axum::{Json, Router};
use hyper::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::http;

pub const PEOPLE: [&str; 2] = ["ann", "bob"];
pub const MODEL: &str = "maker__big";
/// Every call of the model has these, and no input.
pub const OUTPUT_TOKENS: u64 = 1_000;

pub struct Site {
    pub cluster: Cluster,
    pub map_url: String,
    map: Arc<Mutex<Value>>,
    keys: BTreeMap<&'static str, String>,
    calls: u64,
}

impl Site {
    pub async fn start(number: u16) -> Self {
        let cluster = Cluster::start_with(number, &["--nodes", "1"]).await;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let map = Arc::new(Mutex::new(json!({})));
        let (served, usage) = (map.clone(), json!({"prompt_tokens": 0, "completion_tokens": OUTPUT_TOKENS}));
        let answer =
            json!({"id": "a", "object": "chat.completion", "model": "big", "choices": [], "usage": usage});
        let routes = Router::new()
            .route("/map.json", get(async move || Json(served.lock().clone())))
            .route("/v1/models", get(async || Json(json!({"data": [{"id": "big"}]}))))
            .route("/v1/chat/completions", post(async move || Json(answer)));
        tokio::spawn(async move { axum::serve(listener, routes).await });
        let mut site =
            Self { cluster, map_url: format!("{url}/map.json"), map, keys: BTreeMap::new(), calls: 0 };
        site.ctl(&format!("model provider add maker --preset openai --url {url}")).await;
        site.ctl("role create caller --permission ToolExecute(*) --permission ModelUse(*)").await;
        for person in PEOPLE {
            site.ctl(&format!("principal create {person}")).await;
            site.ctl(&format!("grant create --principal {person} --role caller")).await;
            let created = site.ctl(&format!("key create --principal {person} --wait")).await;
            site.keys.insert(person, created["key"].as_str().unwrap().to_owned());
        }
        site
    }

    /// Runs `ctl` as the operator in the tenant `acme`. `line` is split at spaces.
    pub async fn ctl(&self, line: &str) -> Value {
        self.cluster.ctl(1, &line.split(' ').chain(["--tenant", "acme"]).collect::<Vec<_>>()).await
    }

    pub async fn sql(&self, query: &str) -> Value {
        self.cluster.ctl(1, &["sql", query, "--tenant", "acme"]).await
    }

    /// Serves a map with this price of an output token, and others from later days on.
    pub fn publish(&self, price: &str, scheduled: &[(String, String)]) {
        let number = |text: &str| text.parse::<Value>().unwrap();
        let later = scheduled.iter().map(|(day, price)| {
            json!({"effective_at": format!("{day}T00:00:00Z"), "output_cost_per_token": number(price)})
        });
        *self.map.lock() = json!({"big": {
            "litellm_provider": "openai", "input_cost_per_token": 0, "output_cost_per_token": number(price),
            "scheduled_pricing": later.collect::<Vec<_>>(),
        }});
    }

    /// Restarts the node so many days after the real time, and returns its date.
    pub async fn go_to(&mut self, days: i64) -> jiff::civil::Date {
        self.cluster.keep_demo();
        self.cluster.kill(1);
        self.cluster.spawn_in(1, &[("ONLY1MCP_TEST_DAYS_AHEAD", &days.to_string())]);
        self.cluster.wait_ready(1).await;
        crate::clocks::confirm(&self.cluster).await;
        self.today().await
    }

    pub async fn today(&self) -> jiff::civil::Date {
        let shown = self.cluster.ctl(1, &["cluster", "clock", "show"]).await;
        shown["log_time"].as_str().unwrap()[..10].parse().unwrap()
    }

    /// Calls the model or a tool of the demo server, and returns what that cost.
    pub async fn call(&mut self, person: &str, item: &str) -> String {
        let key = &self.keys[person];
        if item == MODEL {
            let (bearer, url) =
                (format!("Bearer {key}"), format!("{}/v1/chat/completions", self.cluster.http_url(1)));
            let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
            let body = json!({"model": MODEL, "max_tokens": OUTPUT_TOKENS, "messages": [{"role": "user", "content": "Hi"}]});
            let answer = http::send(Method::POST, &url, &headers, body.to_string()).await.unwrap();
            assert_eq!(answer.status, 200, "{}", answer.text());
        } else {
            let mut client = self.cluster.client(1, key).await;
            let exchange = client.call_until_sealed(item, json!({"text": "x", "bytes": 1})).await;
            assert!(exchange.refusal().is_none(), "{}", exchange.answer);
            client.delete().await;
        }
        self.calls += 1;
        let query = "SELECT total_cost FROM cost_records WHERE kind = 'call' AND user_id IN ('ann', 'bob') ORDER BY timestamp DESC";
        let mut rows = Value::Null;
        eventually("the call has its cost record", async || {
            rows = self.sql(query).await;
            rows.as_array().unwrap().len() as u64 == self.calls
        })
        .await;
        rows[0]["total_cost"].as_str().unwrap_or("unpriced").to_owned()
    }
}
