//! The output format and progress lines of the offline commands.

use clap::ValueEnum;

use crate::print;

const FILES_PER_LINE: usize = 16;

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Output {
    #[default]
    Table,
    Json,
}

pub(super) fn file_progress(verb: &str, done: usize, total: usize) {
    if done > 0 && done.is_multiple_of(FILES_PER_LINE) {
        print::progress(format!("{verb} {done} of {total} files"));
    }
}
