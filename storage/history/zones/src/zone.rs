//! A named time zone behind the traits of `chrono`.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use chrono::{
    DateTime, FixedOffset, LocalResult, NaiveDate, NaiveDateTime, NaiveTime, Offset, TimeZone, Utc,
};
use jiff::Timestamp;
use jiff::tz::{self, AmbiguousOffset};
use parking_lot::Mutex;

/// A zone of the IANA database.
#[derive(Clone, Copy, Debug)]
pub struct Tz(&'static tz::TimeZone);

/// The offset of a zone at one instant.
#[derive(Clone, Copy, Debug)]
pub struct TzOffset {
    zone: Tz,
    offset: FixedOffset,
}

/// The database has no zone of that name.
#[derive(Clone, Copy, Debug)]
pub struct ParseError;

/// The local times that a zone skips when its clocks go forward.
#[derive(Clone, Debug)]
pub struct GapInfo {
    /// The first skipped local time, and the offset before it.
    pub begin: Option<(NaiveDateTime, TzOffset)>,
    /// The first instant after the gap.
    pub end: Option<DateTime<Tz>>,
}

impl FromStr for Tz {
    type Err = ParseError;

    fn from_str(name: &str) -> Result<Self, ParseError> {
        // `Tz` must be `Copy`, so zones are never freed. The database's few hundred names bound the table.
        static LOADED: Mutex<BTreeMap<String, Tz>> = Mutex::new(BTreeMap::new());
        let key = name.to_ascii_lowercase();
        let mut loaded = LOADED.lock();
        if let Some(zone) = loaded.get(&key) {
            return Ok(*zone);
        }
        let zone = tz::TimeZone::get(name).ok().filter(|zone| !zone.is_unknown()).ok_or(ParseError)?;
        Ok(*loaded.entry(key).or_insert(Self(Box::leak(Box::new(zone)))))
    }
}

impl Tz {
    fn with(self, offset: tz::Offset) -> TzOffset {
        TzOffset { zone: self, offset: FixedOffset::east_opt(offset.seconds()).unwrap_or(Utc.fix()) }
    }

    fn offsets_at(self, local: &NaiveDateTime) -> AmbiguousOffset {
        self.0
            .to_ambiguous_timestamp(tz::Offset::UTC.to_datetime(instant(local.and_utc().timestamp())))
            .offset()
    }
}

/// Times outside the years ±9999 get the offset at that bound.
fn instant(seconds: i64) -> Timestamp {
    Timestamp::from_second(seconds).unwrap_or(if seconds < 0 { Timestamp::MIN } else { Timestamp::MAX })
}

impl TimeZone for Tz {
    type Offset = TzOffset;

    fn from_offset(offset: &TzOffset) -> Self {
        offset.zone
    }

    fn offset_from_local_date(&self, local: &NaiveDate) -> LocalResult<TzOffset> {
        let (AmbiguousOffset::Unambiguous { offset }
        | AmbiguousOffset::Gap { after: offset, .. }
        | AmbiguousOffset::Fold { before: offset, .. }) = self.offsets_at(&local.and_time(NaiveTime::MIN));
        LocalResult::Single(self.with(offset))
    }

    fn offset_from_local_datetime(&self, local: &NaiveDateTime) -> LocalResult<TzOffset> {
        match self.offsets_at(local) {
            AmbiguousOffset::Unambiguous { offset } => LocalResult::Single(self.with(offset)),
            AmbiguousOffset::Gap { .. } => LocalResult::None,
            AmbiguousOffset::Fold { before, after } => {
                LocalResult::Ambiguous(self.with(before), self.with(after))
            }
        }
    }

    fn offset_from_utc_date(&self, utc: &NaiveDate) -> TzOffset {
        self.offset_from_utc_datetime(&utc.and_time(NaiveTime::MIN))
    }

    fn offset_from_utc_datetime(&self, utc: &NaiveDateTime) -> TzOffset {
        self.with(self.0.to_offset(instant(utc.and_utc().timestamp())))
    }
}

impl GapInfo {
    /// Returns `None` if `local` exists in `zone`.
    pub fn new(local: &NaiveDateTime, zone: &Tz) -> Option<Self> {
        let AmbiguousOffset::Gap { before, after } = zone.offsets_at(local) else { return None };
        // Read with the later offset, a skipped time lies before the transition.
        let earlier = instant(local.and_utc().timestamp() - i64::from(after.seconds()));
        let transition =
            DateTime::from_timestamp(zone.0.following(earlier).next()?.timestamp().as_second(), 0)?;
        let before = zone.with(before);
        let begin = transition.with_timezone(&before.offset).naive_local();
        Some(Self { begin: Some((begin, before)), end: Some(transition.with_timezone(zone)) })
    }
}

impl Offset for TzOffset {
    fn fix(&self) -> FixedOffset {
        self.offset
    }
}

impl fmt::Display for Tz {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.iana_name().unwrap_or("UTC"))
    }
}

impl fmt::Display for TzOffset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.offset.fmt(f)
    }
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("unknown time zone; use an IANA name such as Europe/Berlin")
    }
}

impl std::error::Error for ParseError {}
