//! Finds or unpacks the executables that tests of logins need: a signer of XML, a directory, and a browser.

use anyhow::{Context, Result};

use super::Peer;
use super::debian::{self, Program};
use super::kit::Kit;

/// pysaml2 signs with it.
const XMLSEC: Program = Program { name: "xmlsec1", package: "xmlsec1", path: "usr/bin/xmlsec1" };
/// Tests look for its schemas and modules below `.peers/slapd`, and then below `/`.
const SLAPD: Program = Program { name: "slapd", package: "slapd", path: "usr/sbin/slapd" };
/// `usr/bin/chromium` is a script that works only where the package is installed.
const CHROMIUM: Program =
    Program { name: "chromium", package: "chromium", path: "usr/lib/chromium/chromium" };

/// Finds or unpacks all three, and starts each once.
pub fn ensure(kit: &Kit) -> Result<Vec<Peer>> {
    let one = |(program, version_flag): (Program, &str)| {
        let Program { name, package, .. } = program;
        let advice = || format!("{name} is not usable: install it (Debian: {package}) and put it on PATH");
        let origin = debian::ensure_with_dependencies(kit, &program).with_context(advice)?;
        Ok(Peer { name, version: kit.version(name, version_flag).with_context(advice)?, origin })
    };
    [(XMLSEC, "--version"), (SLAPD, "-VV"), (CHROMIUM, "--version")].into_iter().map(one).collect()
}
