//! Reports what a member's kernel enforces of the sandbox for stdio upstreams.

use only1mcp_domain::model::{LandlockAbi, SandboxMode};

use super::findings::Findings;
use super::metrics::{Metrics, Sample};

const ABI: &str = "sandbox_landlock_abi";
const UPSTREAMS: &str = "sandbox_upstreams";
const HOME_UNSET: &str = "sandbox_home_unset";
pub(super) const METRICS: [&str; 3] = [ABI, UPSTREAMS, HOME_UNSET];
const SHARING: &str = "all callers on a node share the files and logins in the home directory of these stdio upstreams, \
                       which also get their clients' roots";
const SEPARATE: &str = "`--home private` of `ctl upstream sandbox` keeps people apart";
const ENABLE: &str =
    "enable Landlock in its kernel, and allow it in the container's seccomp profile (Linux only)";

pub(super) fn check(name: &str, metrics: &Metrics, found: &mut Findings) {
    let Some(abi) = metrics.value(ABI).and_then(|abi| abi.to_string().parse().ok()).map(LandlockAbi) else {
        return;
    };
    let count = |mode: SandboxMode| {
        let sample = metrics.samples(UPSTREAMS).find(|sample| sample.label("mode") == mode.name());
        sample.map(|sample| sample.value).filter(|count| *count > 0.0)
    };
    found.note(name, describe(abi));
    if let Some(count) = count(SandboxMode::Disabled) {
        found.note(
            "cluster",
            format!("stdio upstreams without a sandbox: {count}; see `ctl upstream sandbox --help`"),
        );
    }
    let name_of = |sample: Sample<'_>| format!("{}/{}", sample.label("tenant"), sample.label("upstream"));
    let sharing: Vec<String> = metrics.samples(HOME_UNSET).map(name_of).collect();
    if !sharing.is_empty() {
        found.note("cluster", format!("{SHARING}: {}; {SEPARATE}", sharing.join(", ")));
    }
    if abi.is_available() {
        return;
    }
    if let Some(count) = count(SandboxMode::Required) {
        let detail = format!("stdio upstreams that cannot start without Landlock: {count}");
        found.wrong("SandboxUnavailable", name, detail, ENABLE);
    }
    if let Some(count) = count(SandboxMode::BestEffort) {
        let detail = format!("stdio upstreams that run unrestricted without Landlock: {count}");
        found.soon("SandboxUnavailable", name, detail, ENABLE);
    }
}

fn describe(abi: LandlockAbi) -> String {
    if !abi.is_available() {
        return "the kernel has no Landlock, so sandboxes restrict nothing".to_owned();
    }
    let text = format!("sandboxes restrict {} (Landlock ABI {})", abi.enforced().join(", "), abi.0);
    match abi.not_enforced().join(", ") {
        missing if missing.is_empty() => text,
        missing => format!("{text}, but not {missing}"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::findings::Verdict;
    use super::*;

    fn checked(abi: u32, mode: &str) -> Findings {
        let text = format!("only1mcp_{ABI} {abi}.0\nonly1mcp_{UPSTREAMS}{{mode=\"{mode}\"}} 2.0\n");
        let mut found = Findings::new(String::new());
        check("n1", &Metrics(text), &mut found);
        found
    }

    #[test]
    fn only_a_missing_landlock_that_upstreams_ask_for_is_a_problem() {
        let problems = |found: Findings| [Verdict::Wrong, Verdict::Soon].map(|verdict| found.count(verdict));
        assert_eq!(problems(checked(0, "required")), [1, 0]);
        assert_eq!(problems(checked(0, "best_effort")), [0, 1]);
        assert_eq!(problems(checked(0, "disabled")), [0, 0]);
        assert_eq!(problems(checked(2, "required")), [0, 0]);
    }

    #[test]
    fn upstreams_that_share_a_home_are_named() {
        let text = format!(
            "only1mcp_{ABI} 6.0\nonly1mcp_{HOME_UNSET}{{tenant=\"acme\",upstream=\"browser\"}} 1.0\n"
        );
        let mut found = Findings::new(String::new());
        check("n1", &Metrics(text), &mut found);
        assert!(found.notes()[1].detail.contains("roots: acme/browser;"));
    }

    #[test]
    fn notes_name_what_is_not_enforced() {
        let found = checked(6, "disabled");
        let notes: Vec<&str> = found.notes().iter().map(|note| note.detail.as_str()).collect();
        assert!(notes[0].ends_with("signals (Landlock ABI 6), but not unix_sockets, udp_ports"), "{notes:?}");
        assert!(notes[1].starts_with("stdio upstreams without a sandbox: 2;"), "{notes:?}");
    }
}
