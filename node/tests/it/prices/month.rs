//! A month on three nodes with default settings, against the provider's bill. Prices and budgets arrive late and in a
//! seeded order, people change groups, and nodes restart and crash. `MONTH_SEED=7` runs another month.

use std::collections::{BTreeMap, BTreeSet};

use http_body_util::BodyExt as _;
use hyper::Method;
use hyper::body::Incoming;
use jiff::civil::Date;
use rust_decimal::Decimal;
use serde_json::{Value, json};

use super::bill::{self, ENDLESS, Log, PRICE_LIST};
use crate::cluster::{Cluster, eventually};
use crate::http;

const PEOPLE: [&str; 5] = ["ann", "bob", "cem", "dia", "eli"];
const GROUPS: [&str; 3] = ["ml", "payroll", "sales"];
const WORKING_DAYS: [i64; 9] = [0, 3, 6, 9, 12, 15, 18, 21, 24];
const CALLS_A_DAY: usize = 100;

/// USD by the key of a report's group, or by the subject of a budget's account.
type Sums = BTreeMap<String, Decimal>;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The manual's price, with only input and output.
    SetPrice,
    ImportPrices,
    /// First a file without the rate of cached tokens, then that rate.
    CompletePrice,
    SetBudget(&'static str),
}

struct Call {
    person: &'static str,
    groups: BTreeSet<&'static str>,
    day: Date,
    is_interrupted: bool,
}

struct Month {
    cluster: Cluster,
    log: Log,
    random: u64,
    days_ahead: String,
    today: Date,
    keys: BTreeMap<&'static str, String>,
    groups: BTreeMap<&'static str, BTreeSet<&'static str>>,
    priced: BTreeSet<&'static str>,
    has_hard_budget: bool,
    calls: Vec<Call>,
}

fn decimal(value: &Value) -> Decimal {
    value.as_str().unwrap().parse().unwrap()
}

impl Month {
    fn below(&mut self, bound: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.random >> 33) as usize % bound
    }

    async fn ctl(&self, line: &str) -> Value {
        self.cluster.ctl(1, &line.split(' ').chain(["--tenant", "orchard"]).collect::<Vec<_>>()).await
    }

    async fn date(&self) -> Date {
        let shown = self.cluster.ctl(1, &["cluster", "clock", "show"]).await;
        shown["log_time"].as_str().unwrap()[..10].parse().unwrap()
    }

    async fn start_nodes(&mut self, numbers: &[usize]) {
        for number in numbers {
            self.cluster.spawn_in(*number, &[("ONLY1MCP_TEST_DAYS_AHEAD", &self.days_ahead)]);
        }
        for number in 1..=3 {
            self.cluster.wait_ready(number).await;
        }
    }

    /// Stops all nodes, and starts them so many days after the real time.
    async fn go_to(&mut self, days_ahead: i64) {
        (1..=3).for_each(|number| self.cluster.signal(number, "TERM"));
        for number in 1..=3 {
            self.cluster.wait_ended(number).await;
        }
        self.days_ahead = days_ahead.to_string();
        self.start_nodes(&[1, 2, 3]).await;
        let is_ahead = async || self.date().await > self.today;
        eventually("log time follows the clocks", is_ahead).await;
        crate::clocks::confirm(&self.cluster).await;
        self.today = self.date().await;
    }

    async fn take(&mut self, step: Step) {
        println!("{}: {step:?}", self.today);
        let file = self.cluster.path("prices.json");
        let write = |content: Value| std::fs::write(&file, content.to_string()).unwrap();
        let line = match step {
            Step::SetPrice => {
                self.priced.insert("big");
                "price set big --model anthropic/big --line uncached_input=3/1M --line output=15/1M --wait".to_owned()
            }
            Step::ImportPrices => {
                self.priced.insert("mid");
                write(json!({"mid": {
                    "litellm_provider": "openai", "input_cost_per_token": 2.5e-6,
                    "cache_read_input_token_cost": 2.5e-7, "output_cost_per_token": 1e-5,
                }}));
                format!("price import {}", file.display())
            }
            Step::CompletePrice if self.priced.insert("small") => {
                let line = |meter: &str, usd: u32| json!({"meter": meter, "unit": 1_000_000, "price": usd});
                let (model, lines) =
                    (json!({"provider": "openai", "model": "small"}), [line("uncached_input", 1), line("output", 4)]);
                write(json!({"prices": [{"id": "small", "model": model, "lines": lines}]}));
                format!("apply -f {} --yes --wait", file.display())
            }
            Step::CompletePrice => {
                "price set small --line uncached_input=1/1M --line cache_read=0.2/1M --line output=4/1M --wait"
                    .to_owned()
            }
            Step::SetBudget(budget) => {
                self.has_hard_budget |= !budget.contains("--soft");
                format!("budget set {budget} --amount 200USD --per-period month --wait")
            }
        };
        self.ctl(&line).await;
    }

    async fn join(&mut self, person: &'static str, group: &'static str) {
        if self.groups.entry(person).or_default().insert(group) {
            self.ctl(&format!("group update {group} --add-member {person} --wait")).await;
        }
    }

    async fn move_somebody(&mut self) {
        let (person, to) = (PEOPLE[self.below(PEOPLE.len())], GROUPS[self.below(GROUPS.len())]);
        self.join(person, to).await;
        if let Some(from) = self.groups[person].iter().copied().find(|group| *group != to) {
            self.groups.get_mut(person).unwrap().remove(from);
            self.ctl(&format!("group update {from} --remove-member {person} --wait")).await;
        }
    }

    /// Begins a call of a model that no hard budget refuses, and returns its answer.
    async fn begin(&mut self, node: usize, is_interrupted: bool) -> Incoming {
        let mut models = PRICE_LIST.map(|(model, _)| model).to_vec();
        models.retain(|model| !self.has_hard_budget || self.priced.contains(model));
        let (model, person) = (models[self.below(models.len())], PEOPLE[self.below(PEOPLE.len())]);
        let (number, ending) = (self.calls.len(), if is_interrupted { ENDLESS } else { "" });
        let prompt =
            format!("{number} {}{ending}", "Please read the plan of the week. ".repeat(50 + self.below(600)));
        let body = json!({"model": model, "stream": true, "max_tokens": 32_000, "messages": [{"role": "user", "content": prompt}]});
        let path = if model == "big" { "messages" } else { "chat/completions" };
        let url = format!("{}/t/orchard/v1/{path}", self.cluster.http_url(node));
        let (bearer, session) = (format!("Bearer {}", self.keys[person]), format!("call-{number}"));
        let mut headers = vec![("authorization", bearer.as_str()), ("content-type", "application/json")];
        headers.extend(is_interrupted.then_some(("x-only1mcp-session", session.as_str())));
        let answer = http::open(Method::POST, &url, &headers, body.to_string()).await.unwrap();
        if answer.status() != 200 {
            panic!("call {number} of {model}: {}", http::read(answer).await.unwrap().text());
        }
        self.calls.push(Call {
            person,
            groups: self.groups[person].clone(),
            day: self.today,
            is_interrupted,
        });
        answer.into_body()
    }

    /// Begins a call, and reads its answer for two seconds.
    async fn begin_endless(&mut self, node: usize) -> Incoming {
        let mut answer = self.begin(node, true).await;
        for _ in 0..20 {
            answer.frame().await.unwrap().unwrap();
        }
        answer
    }

    async fn work(&mut self, steps: Vec<Step>) {
        for _ in 0..CALLS_A_DAY {
            let node = 1 + self.below(3);
            self.begin(node, false).await.collect().await.unwrap();
        }
        self.move_somebody().await;
        // The day's commands come during a call, which then ends with its client or with the leader.
        let leader = self.cluster.leader().await;
        let answer = self.begin_endless(leader).await;
        for step in steps {
            self.take(step).await;
        }
        if self.below(3) > 0 {
            println!("{}: node {leader} crashes", self.today);
            self.cluster.kill(leader);
            self.start_nodes(&[leader]).await;
        }
        drop(answer);
        let period = self.today.strftime("%Y-%m").to_string();
        eventually("each call has its record", async || {
            let report =
                self.ctl(&format!("cost report --period {period} --by model --where kind=call")).await;
            report["total"]["records"] == self.calls.len()
        })
        .await;
    }

    async fn report(&self, period: &str, by: &str) -> Sums {
        let report = self.ctl(&format!("cost report --period {period} --by {by}")).await;
        let groups = report["groups"].as_array().unwrap().iter();
        let field = if by == "day" { "name" } else { "key" };
        groups.map(|group| (group[field].as_str().unwrap().to_owned(), decimal(&group["cost_usd"]))).collect()
    }

    async fn posted(&self, budget: &str) -> Sums {
        let accounts = self.ctl(&format!("budget show {budget}")).await;
        let accounts = accounts.as_array().unwrap().iter();
        accounts
            .map(|account| (account["of"].as_str().unwrap().to_owned(), decimal(&account["posted"])))
            .collect()
    }

    /// Compares reports and budgets with the bill, and returns the total that was charged.
    async fn check(&self, period: &str) -> Decimal {
        eventually("no call is unpriced", async || {
            self.ctl(&format!("cost report --period {period} --by model")).await["total"]["unpriced_calls"]
                == 0
        })
        .await;
        let sessions = self.report(period, "session").await;
        let log = self.log.lock().clone();
        assert_eq!(log.len(), self.calls.len());
        let (mut expected, mut ratios) = (BTreeMap::<&str, Sums>::new(), Vec::new());
        for (number, call) in (0..).zip(&self.calls) {
            let (served, session) = (&log[&number], format!("{}/call-{number}", call.person));
            // With the charge of each interrupted call put in, any difference is one of the completed calls.
            let usd = if call.is_interrupted { sessions[&session] } else { served.usd() };
            ratios.extend(call.is_interrupted.then(|| (usd / served.usd()).round_dp(3)));
            let provider = if served.model == "big" { "anthropic" } else { "openai" };
            let keys = [
                ("company", String::new()),
                ("principal", call.person.to_owned()),
                ("model", format!("{provider}/{}", served.model)),
                ("day", call.day.to_string()),
            ];
            for (by, key) in
                keys.into_iter().chain(call.groups.iter().map(|group| ("group", (*group).to_owned())))
            {
                *expected.entry(by).or_default().entry(key).or_default() += usd;
            }
        }
        for by in ["principal", "group", "model", "day"] {
            assert_eq!(self.report(period, by).await, expected[by], "the report by {by}");
        }
        for (budget, by) in [("company", "company"), ("people", "principal"), ("groups", "group")] {
            assert_eq!(self.posted(budget).await, expected[by], "the budget {budget}");
        }
        let (charged, billed) =
            (expected["company"][""], log.values().map(bill::Served::usd).sum::<Decimal>());
        let percent = ((charged - billed) * Decimal::ONE_HUNDRED / billed).round_dp(4);
        println!("{} completed calls agree exactly", self.calls.len() - ratios.len());
        println!("interrupted calls are charged these multiples of their bills: {ratios:?}");
        println!("the month is charged {charged} USD and billed {billed} USD, a difference of {percent} %");
        assert!(ratios.iter().all(|ratio| (Decimal::new(5, 1)..=Decimal::TWO).contains(ratio)));
        assert!(percent.abs() <= Decimal::new(1, 1));
        charged
    }

    /// Returns the commands in a seeded order. A hard budget refuses unpriced models, so some price precedes it.
    fn shuffled_steps(&mut self) -> Vec<Step> {
        let budgets =
            ["company --soft", "people --each principal", "groups --each group"].map(Step::SetBudget);
        let mut steps = vec![Step::SetPrice, Step::ImportPrices, Step::CompletePrice, Step::CompletePrice];
        steps.extend(budgets);
        loop {
            for last in (1..steps.len()).rev() {
                let other = self.below(last + 1);
                steps.swap(last, other);
            }
            let is_hard = |step: &Step| matches!(step, Step::SetBudget(budget) if !budget.contains("--soft"));
            if steps.iter().take_while(|step| !is_hard(step)).any(|step| !matches!(step, Step::SetBudget(_)))
            {
                return steps;
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_seeded_month_agrees_with_the_providers_bill() {
    let (cluster, (url, log)) = (Cluster::start_at(6_900, &[], &[]).await, bill::start().await);
    cluster.keep_demo();
    cluster.ctl(1, &["tenant", "create", "orchard"]).await;
    let random = std::env::var("MONTH_SEED").map_or(1, |seed| seed.parse().unwrap());
    let (days_ahead, today, keys, groups, priced, has_hard_budget, calls) = Default::default();
    let mut month =
        Month { cluster, log, random, days_ahead, today, keys, groups, priced, has_hard_budget, calls };
    month.today = month.date().await;
    for (preset, models) in [("anthropic", "--model big"), ("openai", "--model mid --model small")] {
        month
            .ctl(&format!("model provider add {preset} --preset {preset} --url {url} {models} --no-test"))
            .await;
    }
    for group in GROUPS {
        month.ctl(&format!("group update {group} --allow anthropic__* --allow openai__*")).await;
    }
    for (position, person) in PEOPLE.into_iter().enumerate() {
        month.ctl(&format!("principal create {person}")).await;
        month.join(person, GROUPS[position % GROUPS.len()]).await;
        let created = month.ctl(&format!("key create --principal {person} --wait")).await;
        month.keys.insert(person, created["key"].as_str().unwrap().to_owned());
    }
    month.join(PEOPLE[0], GROUPS[1]).await;

    let first = i64::from((month.today.last_of_month() - month.today).get_days()) + 1;
    let mut steps = month.shuffled_steps().into_iter();
    for (position, day) in WORKING_DAYS.into_iter().enumerate() {
        month.go_to(first + day).await;
        month.work(steps.by_ref().take(position.min(1)).collect()).await;
    }
    let period = month.today.strftime("%Y-%m").to_string();
    let charged = month.check(&period).await;
    month.go_to(first + 32).await;
    let closed = month.ctl(&format!("statement close {period}")).await;
    let statements = closed["statements"].as_array().unwrap();
    assert_eq!(statements.iter().map(|statement| decimal(&statement["cost_usd"])).sum::<Decimal>(), charged);
}
