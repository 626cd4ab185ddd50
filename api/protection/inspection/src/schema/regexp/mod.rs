//! Regular expressions of ECMA-262 in Unicode mode, without backreferences. Libraries that have lookaround backtrack,
//! and their limits do not bound the work. This matcher follows all paths at once, and counts every step.
//!
//! Generators copy patterns from their own language, so the flags and anchors of Python and Rust are accepted too.

mod class;
mod parse;
mod program;
mod search;

pub(super) use program::Program;
