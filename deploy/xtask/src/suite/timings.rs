//! Reads test durations from the runners' reports, and lists the slowest tests.

/// How many tests the list has.
const LISTED: usize = 10;

/// How long one test took.
#[derive(Debug, PartialEq)]
pub struct Timing {
    name: String,
    seconds: f64,
}

/// Reads the JUnit report that nextest writes. Test names are Rust paths, so they contain no XML escapes.
pub fn from_junit(report: &str) -> Vec<Timing> {
    let parse = |rest: &str| {
        let (attributes, _) = rest.split_once('>')?;
        let value = |name: &str| Some(attributes.split_once(&format!(" {name}=\""))?.1.split_once('"')?.0);
        let name = format!("{} {}", value("classname")?, value("name")?);
        Some(Timing { name, seconds: value("time")?.parse().ok()? })
    };
    report.split("<testcase").skip(1).filter_map(parse).collect()
}

/// Reads a line such as `test ledger::holds ... ok <0.012s>`.
pub fn from_libtest(line: &str) -> Option<Timing> {
    let (name, result) = line.strip_prefix("test ")?.split_once(" ... ")?;
    let seconds = result.rsplit_once('<')?.1.strip_suffix("s>")?.parse().ok()?;
    Some(Timing { name: name.to_owned(), seconds })
}

/// Formats the slowest tests, one per line. Empty if no test ran.
pub fn slowest(mut timings: Vec<Timing>) -> String {
    timings.sort_by(|a, b| b.seconds.total_cmp(&a.seconds));
    let lines: String =
        timings.iter().take(LISTED).map(|test| format!("{:>8.1} s  {}\n", test.seconds, test.name)).collect();
    if lines.is_empty() { lines } else { format!("\nSlowest tests:\n{lines}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timing(name: &str, seconds: f64) -> Timing {
        Timing { name: name.to_owned(), seconds }
    }

    #[test]
    fn junit_report_gives_passed_and_failed_tests() {
        let report = r#"<testsuites name="nextest-run" tests="2" time="9.000"><testsuite name="a::it" tests="2">
            <testcase name="one::passes" classname="a::it" timestamp="2026-01-01T00:00:00Z" time="1.500"/>
            <testcase name="two::fails" classname="a::it" time="7.250">
            <failure type="test failure">&lt;testcase name="output" time="99"&gt;</failure></testcase>"#;
        assert_eq!(from_junit(report), [timing("a::it one::passes", 1.5), timing("a::it two::fails", 7.25)]);
    }

    #[test]
    fn libtest_lines_without_a_duration_are_not_tests() {
        assert_eq!(from_libtest("test a::b ... ok <0.012s>"), Some(timing("a::b", 0.012)));
        assert_eq!(from_libtest("test a::c ... FAILED <61.500s>"), Some(timing("a::c", 61.5)));
        assert_eq!(from_libtest("test a::d ... ignored, needs root"), None);
        assert_eq!(from_libtest("test result: ok. 2 passed; finished in 0.01s"), None);
    }

    #[test]
    fn ten_tests_are_listed_longest_first() {
        let list = slowest((1..=11).map(|number| timing(&format!("t{number}"), number.into())).collect());
        let names: Vec<&str> = list.lines().filter_map(|line| Some(line.split_once(" s  ")?.1)).collect();
        assert_eq!(names, ["t11", "t10", "t9", "t8", "t7", "t6", "t5", "t4", "t3", "t2"]);
        assert_eq!(slowest(Vec::new()), "");
    }
}
