//! Reports the secret references that a member cannot resolve.

use super::findings::Findings;
use super::metrics::Metrics;

pub(super) const METRIC: &str = "secret_references";
const ADVICE: &str = "run `ctl secret list` against this node, and look for SECRET_NOT_READ in its log";

pub(super) fn check(name: &str, metrics: &Metrics, found: &mut Findings) {
    for sample in metrics.samples(METRIC).filter(|sample| sample.value > 0.0) {
        let state = sample.label("state");
        let detail = format!("secret references that are {state}: {}", sample.value);
        if state == "stale" || state == "pending" {
            found.soon("SecretUnavailable", name, detail, ADVICE);
        } else if state != "current" {
            found.wrong("SecretUnavailable", name, detail, ADVICE);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::findings::Verdict;
    use super::*;

    #[test]
    fn stale_references_warn_and_unusable_ones_fail() {
        for (state, count, expected) in
            [("current", 2, [0, 0]), ("stale", 1, [0, 1]), ("denied", 1, [1, 0]), ("denied", 0, [0, 0])]
        {
            let mut found = Findings::new(String::new());
            check("n1", &Metrics(format!("only1mcp_{METRIC}{{state=\"{state}\"}} {count}.0\n")), &mut found);
            assert_eq!([Verdict::Wrong, Verdict::Soon].map(|verdict| found.count(verdict)), expected);
        }
    }
}
