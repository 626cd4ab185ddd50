//! A call as the peers get it, made outside their measured time. Its arguments are parsed already, and what one of them
//! cannot compute as it is built here (a pattern, a length, a network, the hour) is given as a result.

use std::time::Duration;

use serde_json::Value;

use crate::conditions::{Circumstances, NETWORK, REFERENCE};

/// A peer answers questions until it has spent this.
pub const TIME: Duration = Duration::from_secs(5);

pub enum Fact {
    Text(String),
    Number(i32),
    Flag(bool),
}

pub fn facts(call: &Circumstances) -> Vec<(&'static str, Fact)> {
    let arguments: Value = serde_json::from_str(&call.arguments).unwrap();
    let text = |name: &str| arguments[name].as_str().unwrap().to_owned();
    let is_reference = regex_lite::Regex::new(REFERENCE).unwrap().is_match(&text("reference"));
    vec![
        ("now", Fact::Number(call.minute)),
        ("minute", Fact::Number(call.minute % 1_440)),
        ("inside", Fact::Flag(NETWORK.parse::<ipnet::IpNet>().unwrap().contains(&call.ip))),
        ("mfa", Fact::Flag(call.mfa)),
        ("project", Fact::Text(call.project.to_string())),
        ("server", Fact::Text(call.server.to_string())),
        ("environment", Fact::Text("production".to_owned())),
        ("readonly", Fact::Flag(false)),
        ("destructive", Fact::Flag(call.destructive)),
        ("openworld", Fact::Flag(false)),
        ("account", Fact::Text(text("account"))),
        ("currency", Fact::Text(text("currency"))),
        ("path", Fact::Text(text("path"))),
        ("amount", Fact::Number(arguments["amount"].as_i64().unwrap() as i32)),
        ("length", Fact::Number(text("memo").chars().count() as i32)),
        ("matches", Fact::Flag(is_reference)),
    ]
}

/// The conditions of roles and grants on the facts in `call`, as far as both peers' languages write them alike.
pub fn of_roles(call: &str) -> String {
    use crate::conditions::{CLOSES, ENDS, OPENS, STARTS};
    format!(
        "@.now >= {STARTS} && @.now < {ENDS} && @.minute >= {OPENS} && @.minute < {CLOSES} && @.inside && @.mfa \
         && @.project == \"billing\" && @.server == \"desk\" && @.environment == \"production\" \
         && !@.readonly && !@.destructive && !@.openworld && @.account == \"main\" \
         && (@.currency == \"EUR\" || @.currency == \"USD\") && @.amount >= 0 && @.amount <= 1000 \
         && @.length >= 1 && @.length <= 140 && @.matches"
    )
    .replace('@', call)
}

/// The same of denies.
pub fn of_denies(call: &str) -> String {
    use crate::conditions::{ENDS, STARTS};
    format!("@.now >= {STARTS} && @.now < {ENDS} && @.amount >= 500").replace('@', call)
}
