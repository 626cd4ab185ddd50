//! Regular expressions of ECMA-262 in Unicode mode, without backreferences. This matcher follows all paths at once, and
//! counts every step, because upstreams choose the patterns and callers the texts.
//!
//! `regex` has no lookaround, which common schemas use for email addresses. `regress` and `fancy-regex` limit only
//! backtracking: `^(?:(?=.*).)*$` takes quadratic time within their limits.
//!
//! Generators copy patterns from their own language, so the flags and anchors of Python and Rust are accepted too.

mod class;
mod parse;
mod program;
mod search;

pub(super) use program::Program;
