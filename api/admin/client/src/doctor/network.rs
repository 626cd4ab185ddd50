//! Reports the parts of network rules that depend on a member's host.

use super::findings::Findings;
use super::metrics::Metrics;

pub(super) const METRICS: [&str; 2] = ["country_database_missing", "syn_cookies"];
const PROBLEM: &str = "NetworkRuleIneffective";

pub(super) fn check(name: &str, metrics: &Metrics, found: &mut Findings) {
    if metrics.value("country_database_missing") == Some(1.0) {
        let detail =
            "the node has no country database, so it applies rules on countries to every public address";
        found.wrong(PROBLEM, name, detail, "set http.country_database in its node.yaml, and restart it");
    }
    // The metric has a sample only while a rule asks for SYN cookies.
    match metrics.value("syn_cookies").map(|value| value > 0.0) {
        Some(true) => {
            let detail = "SYN floods are left to the kernel, which has SYN cookies on. Network rules count only \
                          completed connections";
            found.note(name, detail.to_owned());
        }
        Some(false) => {
            let detail = "a network rule asks for SYN cookies, and the kernel does not report them as on";
            let advice = "only the kernel can stop a SYN flood: `sysctl -w net.ipv4.tcp_syncookies=1`";
            found.wrong(PROBLEM, name, detail, advice);
        }
        None => {}
    }
}

#[cfg(test)]
mod tests {
    use super::super::findings::Verdict;
    use super::*;

    /// Returns the numbers of problems and notes.
    fn judged(samples: &str) -> (usize, usize) {
        let mut found = Findings::new(String::new());
        check("node-1", &Metrics(samples.to_owned()), &mut found);
        (found.count(Verdict::Wrong), found.notes().len())
    }

    #[test]
    fn only_what_rules_ask_for_is_reported() {
        assert_eq!(judged("only1mcp_country_database_missing 0.0\n"), (0, 0));
        assert_eq!(judged("only1mcp_syn_cookies 1.0\n"), (0, 1));
        assert_eq!(judged("only1mcp_country_database_missing 1.0\nonly1mcp_syn_cookies 0.0\n"), (2, 0));
    }
}
