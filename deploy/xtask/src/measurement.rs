//! Runs an ignored test that measures something, and writes its marked output lines to a report in `target/soak`.

use std::fs;
use std::process::ExitCode;

use anyhow::{Context as _, Result, bail};

use crate::run::{self, Cmd};
use crate::workspace;

/// A test that measures, and the page that is made of its output.
pub struct Measurement<'a> {
    /// Name of the test, with its modules.
    pub test: &'a str,
    /// Text that precedes each output line for the page.
    pub mark: &'a str,
    /// Name and value of an environment variable that the test reads.
    pub variable: (&'a str, &'a str),
    /// Name of the page's file, after the date.
    pub name: &'a str,
    pub title: &'a str,
    /// Text of the page before the output lines.
    pub before: &'a str,
    /// Text of the page after the output lines.
    pub after: &'a str,
    /// The command that repeats the measurement.
    pub command: &'a str,
}

impl Measurement<'_> {
    /// Runs the test and writes the page.
    /// Errors: the test failed, or printed no marked line.
    pub fn run(&self) -> Result<ExitCode> {
        let (date, commit) = (today()?, commit()?);
        // The build covers the whole workspace, as in `test`. A single package would be rebuilt with other features.
        let fixed = ["test", "--workspace", "--test", "it", "--", "--ignored", "--exact", "--nocapture"];
        let (variable, value) = self.variable;
        let test = Cmd::new(workspace::cargo()).args(fixed).args([self.test]).env(variable, value);
        let output = test.read()?;
        let Some(lines) = marked_lines(&output, self.mark) else {
            bail!("the test printed no line with `{}`:\n{output}", self.mark)
        };
        let path = workspace::soak_report(&date, self.name)?;
        fs::write(&path, self.page(&date, &commit, &lines))
            .with_context(|| format!("cannot write {}", path.display()))?;
        run::say(&format!("{lines}\nwritten to {}", path.display()));
        Ok(ExitCode::SUCCESS)
    }

    fn page(&self, date: &str, commit: &str, lines: &str) -> String {
        format!(
            "# {} ({date})\n\n{}{lines}\n\nMade with a debug build of commit {commit}: `{}`. {}\n",
            self.title, self.before, self.command, self.after
        )
    }
}

/// Returns the text after the mark of all marked lines. `None` if there are none.
fn marked_lines(output: &str, mark: &str) -> Option<String> {
    let lines: Vec<&str> =
        output.lines().filter_map(|line| line.split_once(mark).map(|(_, text)| text)).collect();
    if lines.is_empty() { None } else { Some(lines.join("\n")) }
}

pub fn today() -> Result<String> {
    Cmd::new("date").args(["-u", "+%F"]).read()
}

/// Returns the present commit. It must be read before a long run, because others may be committed meanwhile.
pub fn commit() -> Result<String> {
    Cmd::new("git").args(["rev-parse", "--short", "HEAD"]).read()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_holds_the_marked_lines() {
        assert_eq!(
            marked_lines("running\ntest a ... join: | 1 |\nnoise\njoin: | 2 |\n", "join: ").unwrap(),
            "| 1 |\n| 2 |"
        );
        assert_eq!(marked_lines("running\n", "join: "), None);
        let measurement = Measurement {
            test: "a::b",
            mark: "join: ",
            variable: ("A", "1"),
            name: "join",
            title: "Joins",
            before: "| n |\n|---|\n",
            after: "So it was.",
            command: "cargo xtask soak --join",
        };
        let page = measurement.page("2026-01-02", "abc1234", "| 1 |");
        assert!(page.starts_with(
            "# Joins (2026-01-02)\n\n| n |\n|---|\n| 1 |\n\nMade with a debug build of commit abc1234"
        ));
        assert!(page.ends_with("`cargo xtask soak --join`. So it was.\n"));
    }
}
