//! What people see of histories, imports and corrections.

use jiff::ToSpan as _;
use serde_json::{Value, json};

use super::site::{MODEL, Site};
use crate::cluster::eventually;
use crate::steps::{Steps, step};

fn fields(rows: &Value, names: &[&str]) -> Vec<String> {
    let row = |row: &Value| {
        names.iter().map(|name| row[name].as_str().unwrap_or("-")).collect::<Vec<_>>().join(" ")
    };
    rows.as_array().unwrap().iter().map(row).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_prices_keep_their_history_and_corrections_their_call() {
    let mut site = Site::start(38).await;
    let mut steps = Steps::default();
    step!(steps, scheduling_and_canceling_leave_the_present_price(&mut site));
    step!(steps, set_price_outranks_the_imported_one(&mut site));
    step!(steps, schedule_refreshes_imported_prices(&mut site));
    step!(steps, files_move_scheduled_prices_and_keep_imported_ones(&mut site));
    step!(steps, edits_leave_what_they_do_not_name(&mut site));
    step!(steps, own_currency_is_billed_as_it_is(&mut site));
    step!(steps, reassigned_calls_take_their_units_along(&mut site));
    step!(steps, corrections_count_with_their_call(&mut site));
}

async fn scheduling_and_canceling_leave_the_present_price(site: &mut Site) {
    site.ctl("price set echo --tools demo__echo --line call=1").await;
    site.ctl("price set echo --line call=2 --valid-from 30d --wait").await;
    assert_eq!(site.call("ann", "demo__echo").await, "1");
    let listed = site.ctl("price list --tool demo__echo").await;
    assert_eq!(fields(&listed, &["status"]), ["scheduled", "applies", "overridden"], "{listed}");
    site.ctl("price delete echo --wait").await;
    assert_eq!(site.call("ann", "demo__echo").await, "1");

    site.ctl("price set big --tools demo__big --line call=3 --line call=0.5@1 --wait").await;
    assert_eq!([site.call("ann", "demo__big").await, site.call("ann", "demo__big").await], ["3", "0.5"]);
}

async fn set_price_outranks_the_imported_one(site: &mut Site) {
    let import = format!("price import {} --refresh never", site.map_url);
    let counts = |result: &Value| json!(["new", "changed", "unchanged", "kept"].map(|name| &result[name]));
    site.publish("0.002", &[]);
    let refused =
        site.cluster.try_ctl(1, &site.cluster.key("admin"), &["price", "import", &site.map_url]).await;
    assert!(refused.as_ref().unwrap_err().contains("https"), "{refused:?}");
    assert_eq!(
        counts(&site.ctl(&format!("price import {} --dry-run", site.map_url)).await),
        json!([1, 0, 0, 0])
    );
    assert_eq!(counts(&site.ctl(&import).await), json!([1, 0, 0, 0]));
    assert_eq!(counts(&site.ctl(&import).await), json!([0, 0, 1, 0]));
    assert_eq!(site.call("bob", MODEL).await, "2");

    let by_id = ["price", "set", "id", "--model", "maker/big", "--line", "output=2/1k", "--tenant", "acme"];
    let refused = site.cluster.try_ctl(1, &site.cluster.root_key(), &by_id).await;
    assert!(refused.as_ref().unwrap_err().contains("priced as openai/big"), "{refused:?}");
    let typo =
        site.cluster.ctl_text("price set typo --model opnai/big --line output=2/1M --tenant acme").await;
    assert!(typo.contains("no call gets this price"), "{typo}");
    assert_eq!(fields(&site.ctl("price list --model opnai/big").await, &["status"]), ["unused"]);
    site.ctl("price delete typo").await;

    let partial = site
        .cluster
        .ctl_text("price set contract --model openai/big --line uncached_input=1/1M --tenant acme")
        .await;
    assert!(partial.contains("no price for output"), "{partial}");
    site.ctl("price set contract --model openai/big --line output=0.50/1k --free uncached_input --wait")
        .await;
    site.publish("0.003", &[]);
    let result = site.ctl(&import).await;
    assert_eq!((counts(&result), &result["changes"][0]["kept"]), (json!([0, 0, 0, 1]), &json!("contract")));
    assert_eq!(site.call("bob", MODEL).await, "0.5");
    let listed = site.ctl("price list --model openai/big").await;
    assert_eq!(fields(&listed, &["id", "status"]), ["contract applies", "openai/big overridden"], "{listed}");
    site.ctl("price delete contract --wait").await;
    assert_eq!(site.call("bob", MODEL).await, "3");
}

async fn schedule_refreshes_imported_prices(site: &mut Site) {
    let import = format!("price import {}", site.map_url);
    for (flags, id) in
        [(" --only other/*", "price-import"), ("", "price-import-2"), (" --only openai/*", "price-import-2")]
    {
        assert_eq!(site.ctl(&format!("{import}{flags}")).await["schedules"], json!([id]));
    }
    site.publish("0.004", &[]);
    site.go_to(2).await;
    eventually("the schedule has run", async || {
        site.ctl(&format!("price import {} --dry-run", site.map_url)).await["unchanged"] == 1
    })
    .await;
    assert_eq!(site.call("bob", MODEL).await, "4");

    for (price, is_refused) in [("4000", true), ("0.004", false)] {
        site.publish(price, &[]);
        let args = ["schedule", "run", "price-import-2", "--period", "yesterday", "--tenant", "acme"];
        let _ = site.cluster.try_ctl(1, &site.cluster.root_key(), &args).await;
        eventually("the list says whether the refresh fails", async || {
            site.cluster.ctl_text("price list --tenant acme").await.contains("PRICE_UNUSUAL") == is_refused
        })
        .await;
        assert_eq!(site.ctl("price show openai/big").await["lines"][0]["price"], "0.004");
    }
    site.ctl("delete schedule price-import-2").await;
}

async fn files_move_scheduled_prices_and_keep_imported_ones(site: &mut Site) {
    let (file, today) = (site.cluster.path("prices.yaml"), site.today().await);
    let apply = format!("apply -f {}", file.display());
    for days in [30, 60] {
        let price = json!({"id": "rise", "tools": "demo__slow", "lines": [{"meter": "call", "price": 3}], "valid_from": (today + days.days()).to_string()});
        std::fs::write(&file, json!({"source": "finance", "prices": [price]}).to_string()).unwrap();
        site.ctl(&apply).await;
    }
    assert_eq!(fields(&site.ctl("price list --tool demo__slow").await, &["id"]), ["rise", "free-calls"]);
    std::fs::write(&file, "source: finance\nroles: [{id: other}]").unwrap();
    let pruning = site.cluster.ctl_text(&format!("{apply} --prune --dry-run --tenant globex")).await;
    assert!(pruning.contains("deletes records in the tenant acme"), "{pruning}");

    let import = format!("price import {} --refresh never", site.map_url);
    for (scheduled, changed) in
        [(vec![((today + 30.days()).to_string(), "0.009".to_owned())], 1), (vec![], 1), (vec![], 0)]
    {
        site.publish("0.004", &scheduled);
        assert_eq!(site.ctl(&import).await["changed"], changed);
    }
    let exported =
        site.cluster.ctl_text("get price openai/big --tenant acme").await.replace("acme", "globex");
    let edited = exported.replace("0.004", "0.001");
    for (text, origin) in
        [(&exported, "imported in globex"), (&edited, "set in globex"), (&edited, "set in globex")]
    {
        std::fs::write(&file, text).unwrap();
        site.cluster.ctl_text(&apply).await;
        let listed = site.cluster.ctl_text("price list --tenant globex").await;
        assert!(listed.contains(origin), "{listed}");
    }
}

async fn edits_leave_what_they_do_not_name(site: &mut Site) {
    let (file, start) = (site.cluster.path("kept.yaml"), site.today().await - 20.days());
    let apply = async |site: &Site, price: u32, start: Option<String>| {
        let price = json!({"id": "kept", "tools": "demo__kept", "lines": [{"meter": "call", "price": price}], "valid_from": start});
        std::fs::write(&file, json!({"prices": [price]}).to_string().replace(r#","valid_from":null"#, ""))
            .unwrap();
        site.cluster.ctl_text(&format!("apply -f {} --tenant acme", file.display())).await
    };
    // Without `--history`, a version that has just ended is listed until log time has passed its end.
    let statuses =
        async |site: &Site| fields(&site.ctl("price list --tool demo__kept --history").await, &["status"]);
    apply(site, 1, Some(start.to_string())).await;
    site.ctl("price set kept --line call=3").await;
    site.ctl(&format!("price set kept --line call=4 --valid-from {start}")).await;
    site.ctl("price set kept --line call=5 --valid-from 30d").await;
    let before = site.ctl("price list --tool demo__kept --history").await;
    assert_eq!(before.as_array().unwrap().len(), 4, "{before}");
    apply(site, 3, None).await;
    assert_eq!(site.ctl("price list --tool demo__kept --history").await, before);
    apply(site, 6, None).await;
    assert_eq!(statuses(site).await, ["applies", "ended", "ended", "scheduled", "overridden"]);

    site.ctl("price discount set contract --commitment 0.8 --provider elsewhere").await;
    site.ctl("price discount set contract --commitment 0.7").await;
    assert_eq!(site.ctl("price discount show contract").await["provider"], "elsewhere");
    site.ctl("price discount delete contract").await;
}

async fn reassigned_calls_take_their_units_along(site: &mut Site) {
    let period = format!("--from {} --to {}", site.today().await - 5.days(), site.today().await + 1.day());
    let tokens = async |cost_center: &str| {
        let query = format!(
            "SELECT sum(total_tokens) AS tokens, sum(net_calls) AS calls FROM cost_records WHERE cost_center = '{cost_center}'"
        );
        let report = site
            .ctl(&format!(
                "cost report {period} --by provider --where provider=openai --where cost-center={cost_center}"
            ))
            .await;
        let sums = site.sql(&query).await;
        json!([sums[0]["tokens"], sums[0]["calls"], report["total"]["units"]["output"]])
    };
    for person in ["ann", "bob"] {
        site.ctl(&format!("cost attribution set principal/{person} --cost-center of-{person} --wait")).await;
    }
    site.ctl(&format!("cost reassign {period} --reason late --yes")).await;
    assert_eq!(tokens("of-bob").await, json!(["4000", "4", 4000]));
    assert_eq!(
        site.sql("SELECT sum(total_cost) AS cost FROM cost_records WHERE cost_center = 'euros'").await[0]["cost"],
        "105"
    );
    for repairs in [&["restore"][..], &["reassign", "refund", "restore"]] {
        for repair in repairs {
            site.ctl(&format!("cost {repair} {period} --where principal=bob --reason mistake --yes")).await;
        }
        assert_eq!(tokens("of-bob").await, json!(["0", "0", 0]), "{repairs:?}");
    }
}

async fn own_currency_is_billed_as_it_is(site: &mut Site) {
    site.cluster.ctl_text("price rate set EUR 1.05").await;
    site.ctl("statement configure --currency EUR").await;
    site.ctl("cost attribution set principal/ann --cost-center euros").await;
    site.ctl("price set echo --tools demo__echo --line call=100 --currency EUR --wait").await;
    assert_eq!(site.call("ann", "demo__echo").await, "105");
    site.cluster.ctl_text("price rate set EUR 1.15 --wait").await;
    let statements =
        fields(&site.ctl("statement preview this-month").await["statements"], &["cost_center", "total"]);
    assert!(statements.contains(&"euros 100.00".to_owned()), "{statements:?}");
}

async fn corrections_count_with_their_call(site: &mut Site) {
    let (today, mut days) = (site.today().await, 2);
    // Four days of the next month have one call each, and then the first turns out to have cost 300 more.
    days += i64::from((today.last_of_month() - today).get_days());
    site.ctl("price set slow --tools demo__big --line call=1 --valid-from 1h").await;
    for day in 1..=4 {
        site.go_to(days + day).await;
        assert_eq!(site.call("bob", "demo__big").await, "1");
    }
    let first = site.today().await.first_of_month();
    site.ctl(&format!(
        "price set slow --line call=301 --valid-from {first} --valid-until {}",
        first + 1.day()
    ))
    .await;
    site.ctl(&format!("cost reprice --period {first} --reason fee --yes")).await;
    site.go_to(days + 5).await;
    let forecast = site.ctl("cost forecast").await["forecast_usd"].as_str().unwrap().parse::<f64>().unwrap();
    assert!((304.0..700.0).contains(&forecast), "{forecast}");
    let columns = "SELECT call_time::date AS day, sum(compute_cost) AS requests, sum(total_cost) AS cost FROM cost_records";
    let corrected = site
        .sql(&format!("{columns} WHERE kind = 'correction' GROUP BY 1 HAVING sum(total_cost) <> 0"))
        .await;
    assert_eq!(corrected, json!([{"day": first.to_string(), "requests": "300", "cost": "300"}]));

    let per_person = async || {
        let dashboard = site.cluster.ctl_text("dashboard show usage --tenant acme").await;
        let line =
            dashboard.lines().find(|line| line.contains("Cost per active person") && line.contains('$'));
        line.unwrap_or_else(|| panic!("{dashboard}")).to_owned()
    };
    let before = per_person().await;
    site.ctl("principal delete bob").await;
    assert_eq!(per_person().await, before);
}
