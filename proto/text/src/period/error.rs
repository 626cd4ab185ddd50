//! Why a period or a calendar is invalid.

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PeriodError {
    #[error(
        "{0:?} is not a valid period; write 2026-11-03, 2026-W45, 2026-11, 2026-Q4, 2026, FY2027, FY2027-Q1, today, \
         yesterday, this- or last- with week, month, quarter, year, fiscal-quarter or fiscal-year, last-7-days, 30d, \
         or FIRST..=LAST, from 1970 on"
    )]
    NotAPeriod(String),
    #[error(
        "{0:?} is not a valid time or period; write 2026-12-31, 2026-12-31T10:00Z, 2026-11, 2026-Q4, yesterday, or \
         30d for thirty days ago, from 1970 on"
    )]
    NotATime(String),
    #[error("{0:?} ends before it begins, or is empty; FIRST..=LAST includes the last day")]
    Empty(String),
    #[error(
        "{0:?} is not a day or a longer period, so ..= cannot include it; write FROM..TO to end at a time"
    )]
    InclusiveTime(String),
    #[error("{0:?} is not a known time zone; write a name such as Europe/Berlin or UTC")]
    UnknownZone(String),
    #[error("a fiscal year cannot start in month {0}; write 1 to 12")]
    NotAMonth(u32),
    #[error("the previous period would begin before 1970")]
    NoPrevious,
}
