//! The tables that SQL queries read.
