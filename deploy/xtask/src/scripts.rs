//! Lints JavaScript and Python files, and type-checks those that are not tests or benchmarks.
//!
//! The linters' configuration and the list of exempt files are in `.config/lint`.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use crate::peers::{JavaScriptLinters, PythonLinters};
use crate::run::Cmd;
use crate::workspace;

const CONFIG_DIR: &str = ".config/lint";
const JAVASCRIPT: [&str; 3] = [".js", ".mjs", ".cjs"];
const PYTHON: [&str; 2] = [".py", ".pyi"];
const TSC_FLAGS: &str = "--noEmit --allowJs --checkJs --strict --skipLibCheck --module nodenext --target es2023 \
                         --lib es2023,dom --types node --typeRoots";

/// The name of a check, and the command that fails if the check does.
pub type Check = (&'static str, Cmd);

/// Returns the checks for the checkout's scripts. Linters are installed only for languages that have such a script.
/// Errors: the exempt list names a file that does not exist, or a linter cannot be installed.
pub fn checks() -> Result<Vec<Check>> {
    let root = workspace::root()?;
    let list = root.join(CONFIG_DIR).join("exempt.txt");
    let exempt = fs::read_to_string(&list).with_context(|| format!("cannot read {}", list.display()))?;
    let files = workspace::files()?;
    checks_in(&root, &not_exempt(&files, &exempt)?)
}

fn not_exempt<'a>(files: &'a [String], list: &str) -> Result<Vec<&'a str>> {
    let exempt: Vec<&str> = list.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
    let missing: Vec<_> = exempt.iter().filter(|name| !files.iter().any(|file| file == *name)).collect();
    ensure!(
        missing.is_empty(),
        "{CONFIG_DIR}/exempt.txt lists files that do not exist: {missing:?}. Correct or remove their lines"
    );
    Ok(files.iter().map(String::as_str).filter(|file| !exempt.contains(file)).collect())
}

/// Returns the checks for `files`, whose paths are relative to `dir`.
fn checks_in(dir: &Path, files: &[&str]) -> Result<Vec<Check>> {
    let config = workspace::root()?.join(CONFIG_DIR);
    let mut checks = Vec::new();
    let mut add = |name, command: Cmd, files: &[&str]| {
        if !files.is_empty() {
            checks.push((name, command.dir(dir).args(files)));
        }
    };
    let (all, product) = of_language(files, &JAVASCRIPT);
    if !all.is_empty() {
        let linters = JavaScriptLinters::ensure()?;
        let eslint = linters.command("eslint").env("ONLY1MCP_LINTERS", &linters.dir);
        let eslint =
            eslint.args(["--max-warnings", "0", "--config"]).args([config.join("eslint.config.mjs")]);
        add("eslint", eslint, &all);
        let tsc = linters.command("tsc").args(TSC_FLAGS.split(' '));
        add("tsc", tsc.args([linters.dir.join("node_modules/@types")]), &product);
    }
    let (all, product) = of_language(files, &PYTHON);
    if !all.is_empty() {
        let linters = PythonLinters::ensure()?;
        let ruff = |args: &[&str]| {
            linters
                .command("ruff")
                .args(args)
                .args(["--no-cache", "--config"])
                .args([config.join("ruff.toml")])
        };
        add("ruff check", ruff(&["check"]), &all);
        add("ruff format", ruff(&["format", "--diff"]), &all);
        // Scripts are separate executables, and mypy rejects two modules of the same name in one run.
        for file in product {
            let flags = ["--strict", "--follow-imports=silent", "--cache-dir=/dev/null"];
            add("mypy", linters.command("mypy").args(flags), &[file]);
        }
    }
    Ok(checks)
}

/// Returns the files that have one of `extensions`, and those among them that belong to the product.
fn of_language<'a>(files: &[&'a str], extensions: &[&str]) -> (Vec<&'a str>, Vec<&'a str>) {
    let all: Vec<&str> =
        files.iter().copied().filter(|file| extensions.iter().any(|end| file.ends_with(end))).collect();
    let is_product = |file: &&str| !file.split('/').any(|part| part == "tests" || part == "benches");
    let product = all.iter().copied().filter(is_product).collect();
    (all, product)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_files_are_exempt_and_each_must_exist() {
        let files = ["a/new.py", "a/old.py"].map(str::to_owned);
        assert_eq!(not_exempt(&files, "# A comment.\na/old.py\n").unwrap(), ["a/new.py"]);
        let error = not_exempt(&files, "a/moved.py\n").unwrap_err().to_string();
        assert!(error.contains("a/moved.py"), "{error}");
    }

    /// Writes one file, and returns the names of the checks that it fails.
    fn failed_checks(file: &str, text: &str) -> Vec<&'static str> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
        let checks = checks_in(dir.path(), &[file]).unwrap();
        assert!(!checks.is_empty(), "{file} is not checked");
        checks.into_iter().filter_map(|(name, command)| command.quiet().is_err().then_some(name)).collect()
    }

    #[test]
    fn extended_linters_reject_bad_scripts_and_accept_good_ones() {
        let wrong_type_py = "def size(text: str) -> str:\n    return len(text)\n";
        let wrong_type_js = "/** @type {string} */\nexport const size = 1;\n";
        let cases: [(&str, &str, &[&str]); 12] = [
            ("src/a.py", "def size(text: str) -> int:\n    return len(text)\n", &[]),
            ("src/a.py", wrong_type_py, &["mypy"]),
            ("tests/a.py", wrong_type_py, &[]),
            ("tests/a.py", "import os\n", &["ruff check"]),
            ("tests/a.py", "def size(text):\n    return len(text)\n", &["ruff check"]),
            ("tests/a.py", "print( 1 )\n", &["ruff format"]),
            ("src/a.mjs", "import { EOL } from 'node:os';\nconsole.log(process.argv.join(EOL));\n", &[]),
            ("src/a.js", "document.title = 'Console';\n", &[]),
            ("src/a.mjs", wrong_type_js, &["tsc"]),
            ("src/a.mjs", "export const size = (text) => text.length;\n", &["tsc"]),
            ("tests/a.mjs", wrong_type_js, &[]),
            ("tests/a.mjs", "console.log(undeclared);\n", &["eslint"]),
        ];
        for (file, text, expected) in cases {
            assert_eq!(failed_checks(file, text), expected, "{file}:\n{text}");
        }
    }
}
