//! Rewords the server's texts for people without a command line: a flag or a `ctl` command becomes the field or the
//! page that does the same. A command without an equivalent stays.

mod reword;
mod tables;

pub(crate) use reword::{plain, render, render_with};
