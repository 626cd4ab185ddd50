//! A year of random prices, imports, discounts, exchange rates, moves and repairs. Reports, SQL, statements and the
//! PostgreSQL table all equal the naive ledger. `PRICE_SEED=7` runs another year.

use std::collections::BTreeMap;

use jiff::ToSpan as _;
use jiff::civil::Date;
use rust_decimal::Decimal;
use serde_json::Value;

use super::ledger::{Call, History, Ledger, Moment, Terms, Totals, add, month};
use super::postgres::Postgres;
use super::site::{MODEL, PEOPLE, Site};
use crate::cluster::eventually;

const STEP_DAYS: i64 = 13;
const TOOLS: [&str; 2] = ["demo__echo", "demo__big"];
const BY_CALL: &str = "SELECT to_char(call_time, 'YYYY-MM') AS month, cost_center, sum(total_cost) AS cost \
                       FROM cost_records WHERE cost_center IS NOT NULL GROUP BY 1, 2 HAVING sum(total_cost) <> 0";

struct Year {
    site: Site,
    ledger: Ledger,
    random: u64,
    first: Date,
    now: Moment,
    cost_centers: BTreeMap<&'static str, String>,
    /// The months that are closed, up to this one.
    closed: String,
    /// Corrections of closed months, by the month in which they were made.
    late: Totals,
}

fn decimal(value: &Value) -> Decimal {
    value.as_str().map_or(Decimal::ZERO, |text| text.parse().unwrap())
}

impl Year {
    fn below(&mut self, bound: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.random >> 33) as usize % bound
    }

    fn tick(&mut self) -> Moment {
        self.now.1 += 1;
        self.now
    }

    /// Returns a value from 0.5 up that no other step has, so that no write repeats another.
    fn value(&mut self) -> Decimal {
        Decimal::new(5_000 + self.tick().1.cast_signed() * 7, 4).normalize()
    }

    /// Returns a day on which no call is made, a few steps from now.
    fn day(&mut self, direction: i64) -> Date {
        self.now.0
            + (direction
                * (STEP_DAYS * self.below(if direction < 0 { 7 } else { 3 }) as i64
                    + 2
                    + self.below(10) as i64))
                .days()
    }

    fn history(&mut self, name: &'static str) -> &mut History {
        self.ledger.histories.entry(name).or_default()
    }

    /// Sets terms from now on, from a later day, for some days, or from an earlier day.
    async fn set(&mut self, name: &'static str, command: String, terms: Terms) {
        let (from, until) = match self.below(6) {
            0 | 1 => (self.tick(), None),
            2 | 3 => ((self.day(1), 0), None),
            4 => {
                let from = self.day(1);
                ((from, 0), Some((from + (2 * STEP_DAYS).days(), 0)))
            }
            _ => ((self.day(-1), 0), None),
        };
        let flags = [("from", Some(from).filter(|from| from.1 == 0)), ("until", until)];
        let flags: String = flags
            .iter()
            .filter_map(|(flag, at)| Some(format!(" --valid-{flag} {}", at.as_ref()?.0)))
            .collect();
        println!("{}: {command}{flags}", self.now.0);
        self.site.ctl(&format!("{command}{flags} --wait")).await;
        let before = self.ledger.totals();
        self.history(name).set(from, until, terms);
        if from.0 < self.now.0 {
            self.repair("reprice", before).await;
        }
    }

    async fn set_price(&mut self, item: &'static str) {
        let (value, is_in_euros) = (self.value(), self.below(3) == 0);
        let tier =
            (item != MODEL && self.below(2) == 0).then(|| (1 + self.below(2), value - Decimal::new(25, 2)));
        let currency = if is_in_euros { "EUR" } else { "USD" };
        let subject = match item {
            MODEL => format!(
                "--model openai/big --free uncached_input --line output={value} --allow-unusual-price"
            ),
            _ => format!("--tools {item} --line call={value}"),
        };
        let tier_line: String =
            tier.iter().map(|(from, price)| format!(" --line call={price}@{from}")).collect();
        let command = format!("price set {item} {subject}{tier_line} --currency {currency}");
        self.set(item, command, Terms { value, tier, is_in_euros }).await;
    }

    async fn import(&mut self) {
        let (present, later) = (self.value(), (self.below(2) == 0).then(|| (self.day(1), self.value())));
        let scheduled = later.map(|(day, value)| (day.to_string(), value.to_string()));
        println!("{}: import {present} {scheduled:?}", self.now.0);
        self.site.publish(&present.to_string(), scheduled.as_slice());
        self.site
            .ctl(&format!("price import {} --refresh never --allow-unusual-price", self.site.map_url))
            .await;
        let (now, history) = (self.tick(), self.history("imported"));
        history.withdraw_after(now);
        for (from, value) in [(now, present)].into_iter().chain(later.map(|(day, value)| ((day, 0), value))) {
            history.set(from, None, plain(value));
        }
    }

    async fn set_rate(&mut self) {
        let value = self.value().round_dp(3);
        self.site.cluster.ctl_text(&format!("price rate set EUR {value} --wait")).await;
        let now = self.tick();
        self.history("EUR").set(now, None, plain(value));
    }

    async fn move_person(&mut self, person: &'static str) {
        let cost_center = format!("c{}", self.below(3));
        self.site
            .ctl(&format!("cost attribution set principal/{person} --cost-center {cost_center} --wait"))
            .await;
        self.cost_centers.insert(person, cost_center);
    }

    /// Ends a price or discount, unless that would cancel a scheduled one instead.
    async fn end(&mut self, name: &'static str, command: &str) {
        let (now, history) = (self.tick(), self.history(name));
        if history.has_begun_entirely(now) && history.at(now).is_some() {
            history.end(now);
            println!("{}: {command} {name}", now.0);
            self.site.ctl(&format!("{command} {name} --wait")).await;
        }
    }

    /// Posts what the ledger already has. `before` are its totals without that.
    async fn repair(&mut self, command: &str, before: Totals) {
        println!("{}: {command}", self.now.0);
        let period =
            if command.contains("--period") { String::new() } else { format!(" --from {}", self.first) };
        let to = if period.is_empty() { period } else { format!("{period} --to {}", self.now.0 + 1.day()) };
        self.site.ctl(&format!("cost {command}{to} --reason test --yes")).await;
        let changes =
            self.ledger.totals().into_iter().chain(before.into_iter().map(|(key, sum)| (key, -sum)));
        for ((_, cost_center), amount) in changes.filter(|((month, _), _)| *month <= self.closed) {
            add(&mut self.late, (month(self.now.0), cost_center), amount);
        }
    }

    async fn change(&mut self) {
        let (person, before, of_month) = (PEOPLE[self.below(2)], self.ledger.totals(), month(self.day(-1)));
        let is_selected = |call: &&mut Call| call.person == person && month(call.at.0) == of_month;
        let selection = format!("--period {of_month} --where principal={person}");
        match self.below(14) {
            kind @ 0..=3 => self.set_price(TOOLS[kind % 2]).await,
            4 => self.set_price(MODEL).await,
            5 => self.end(MODEL, "price delete").await,
            6 => self.import().await,
            kind @ (7 | 8) => {
                let (name, flags) = [("general", ""), ("provider", " --provider openai")][kind - 7];
                let factor = Decimal::new(999 - self.tick().1.cast_signed(), 3);
                self.set(
                    name,
                    format!("price discount set {name} --commitment {factor}{flags}"),
                    plain(factor),
                )
                .await;
            }
            9 => {
                let name = ["general", "provider"][self.below(2)];
                self.end(name, "price discount delete").await;
            }
            10 => self.set_rate().await,
            11 => self.move_person(person).await,
            12 => {
                let cost_center = &self.cost_centers[person];
                self.ledger
                    .calls
                    .iter_mut()
                    .filter(is_selected)
                    .for_each(|call| call.cost_center.clone_from(cost_center));
                self.repair(&format!("reassign {selection}"), before).await;
            }
            _ => {
                self.ledger
                    .calls
                    .iter_mut()
                    .filter(is_selected)
                    .for_each(|call| call.is_refunded |= call.item == MODEL);
                self.repair(&format!("refund {selection} --where provider=openai"), before).await;
            }
        }
    }

    async fn call(&mut self, item: &'static str) {
        let person = PEOPLE[self.below(2)];
        let cost_center = self.cost_centers[person].clone();
        let call = Call { at: self.tick(), person, item, cost_center, is_refunded: false };
        let charged = self.site.call(person, item).await;
        assert_eq!(charged, self.ledger.cost(&call).normalize().to_string(), "{item} on {}", self.now.0);
        self.ledger.calls.push(call);
    }

    /// Closes the month of three weeks ago, so that some repairs come between a month's end and its close.
    async fn close(&mut self) {
        let due = month((self.now.0 - 20.days()).first_of_month() - 1.day());
        if due <= self.closed || due < month(self.first) {
            return;
        }
        let (mut expected, mut billed) = (Totals::new(), Totals::new());
        for (key, amount) in
            self.ledger.totals().into_iter().chain(self.late.clone()).filter(|((month, _), _)| *month == due)
        {
            add(&mut expected, key, amount);
        }
        for statement in
            self.site.ctl(&format!("statement close {due}")).await["statements"].as_array().unwrap()
        {
            add(
                &mut billed,
                (due.clone(), statement["cost_center"].as_str().unwrap().to_owned()),
                decimal(&statement["cost_usd"]),
            );
        }
        assert_eq!(billed, expected, "the statements of {due}");
        self.closed = due;
    }

    async fn add_sink(&self, postgres: &Postgres) {
        let site = &self.site;
        let sink = format!(
            "sinks: [{{id: finance, type: postgres, form: costs, url: '{}', user: finance, secret: unused}}]",
            postgres.url
        );
        std::fs::write(site.cluster.path("sink.yaml"), sink).unwrap();
        site.ctl(&format!("apply -f {}", site.cluster.path("sink.yaml").display())).await;
    }

    async fn check(&self, postgres: &Postgres) {
        let (expected, mut by_sql, mut reported) = (self.ledger.totals(), Totals::new(), Totals::new());
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        for row in self.site.sql(BY_CALL).await.as_array().unwrap() {
            add(&mut by_sql, (text(&row["month"]), text(&row["cost_center"])), decimal(&row["cost"]));
        }
        assert_eq!(by_sql, expected, "SQL on {}", self.now.0);
        for start in self.first.first_of_month().series(1.month()).take_while(|start| *start <= self.now.0) {
            let report = self
                .site
                .ctl(&format!("cost report --period {} --by cost-center --call-date", month(start)))
                .await;
            for group in report["groups"].as_array().unwrap() {
                add(&mut reported, (month(start), text(&group["key"])), decimal(&group["cost_usd"]));
            }
        }
        assert_eq!(reported, expected, "reports on {}", self.now.0);
        let records =
            self.site.sql("SELECT count(*) AS records FROM cost_records").await[0]["records"].to_string();
        eventually("PostgreSQL has each record once", async || {
            postgres.rows("SELECT count(*) FROM cost_records") == [records.as_str()]
        })
        .await;
        let mut copied = Totals::new();
        for row in postgres.rows(BY_CALL) {
            let cells: Vec<&str> = row.split('|').collect();
            add(&mut copied, (cells[0].to_owned(), cells[1].to_owned()), cells[2].parse().unwrap());
        }
        assert_eq!(copied, expected, "PostgreSQL on {}", self.now.0);
    }
}

fn plain(value: Decimal) -> Terms {
    Terms { value, tier: None, is_in_euros: false }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_year_of_changes_equals_a_naive_ledger() {
    let site = Site::start(37).await;
    let postgres = Postgres::start(site.cluster.http_port(9)).await;
    let (first, random) =
        (site.today().await, std::env::var("PRICE_SEED").map_or(1, |seed| seed.parse().unwrap()));
    let (ledger, cost_centers, closed, late) = Default::default();
    let mut year = Year { site, ledger, random, first, now: (first, 0), cost_centers, closed, late };
    year.site.cluster.ctl_text("price rate set EUR 1.1 --valid-from 2020-01-01").await;
    year.history("EUR").set((Date::MIN, 0), None, plain(Decimal::new(11, 1)));
    for tool in TOOLS {
        year.site
            .ctl(&format!("price set {tool} --tools {tool} --line call=1 --valid-from 2020-01-01"))
            .await;
        year.history(tool).set((Date::MIN, 0), None, plain(Decimal::ONE));
    }
    year.import().await;
    for person in PEOPLE {
        year.move_person(person).await;
    }
    for step in 1..=365 / STEP_DAYS {
        year.now.0 = year.site.go_to(step * STEP_DAYS).await;
        for item in [TOOLS[0], MODEL, TOOLS[1], TOOLS[0]] {
            year.change().await;
            year.call(item).await;
        }
        year.close().await;
        // The table also gets the records from before the sink.
        if step == 2 {
            year.add_sink(&postgres).await;
        }
        if step % 4 == 0 {
            year.check(&postgres).await;
        }
    }
    assert!(!year.late.is_empty(), "no closed month was corrected");
}
