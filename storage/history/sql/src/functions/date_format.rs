//! The patterns of `to_char`, `to_date` and `to_timestamp`.

use datafusion::error::Result;

use super::date_parts::of_timestamp;
use super::number_format::ordinal;
use crate::errors::{fit, unsupported};
use crate::values::time::{self, DAY_US, HOUR_US, MINUTE_US, SECOND_US, split_while};
use crate::values::{Interval, Kind, Row, Value};

const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
const ROMAN: [&str; 12] = ["I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"];
const DAYS: [&str; 7] = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];
/// Each comes before its prefixes.
const FIELDS: &[&str] = &[
    "A.D.", "A.M.", "AD", "AM", "B.C.", "BC", "CC", "DAY", "DDD", "DD", "DY", "D", "FF1", "FF2", "FF3",
    "FF4", "FF5", "FF6", "FX", "HH24", "HH12", "HH", "IDDD", "ID", "IW", "IYYY", "IYY", "IY", "I", "J", "MI",
    "MM", "MONTH", "MON", "MS", "OF", "P.M.", "PM", "Q", "RM", "SSSSS", "SSSS", "SS", "TZH", "TZM", "TZ",
    "US", "WW", "W", "Y,YYY", "YYYY", "YYY", "YY", "Y",
];

enum Token<'a> {
    Literal(char),
    Field { name: &'static str, written: &'a str, prefix: &'a str, suffix: &'a str },
}

pub(super) fn is_strftime(pattern: &str) -> bool {
    pattern
        .split('%')
        .skip(1)
        .any(|rest| rest.starts_with(|next: char| next.is_ascii_alphanumeric() || "-_.:+".contains(next)))
}

/// Fills in the fields of a `strftime` pattern that show the zone.
pub(super) fn with_zone(pattern: &str, kind: Kind) -> Result<String> {
    let fields = [("%Z", "UTC"), ("%z", "+0000"), ("%:z", "+00:00"), ("%+", "%FT%T%.f+00:00")];
    let fill =
        |part: &str| fields.iter().fold(part.to_owned(), |part, (field, text)| part.replace(field, text));
    let filled = pattern.split("%%").map(fill).collect::<Vec<_>>().join("%%");
    if kind != Kind::Timestamptz && filled != pattern {
        return unsupported(
            format!("%Z, %z or %+ for a {kind}, which has no zone"),
            "write the zone as text",
        );
    }
    Ok(filled)
}

fn tokens(pattern: &str) -> Result<Vec<Token<'_>>> {
    if is_strftime(pattern) {
        return unsupported(
            "a % pattern that is computed, or applied to an interval",
            "write a pattern such as 'HH24:MI'",
        );
    }
    let (mut tokens, mut rest, mut is_quoted) = (Vec::new(), pattern, false);
    let take = |rest: &mut &str, words: &[&'static str]| {
        let found = words.iter().copied().find(|word| rest.starts_with(word)).unwrap_or_default();
        *rest = rest.split_at(found.len()).1;
        found
    };
    while !rest.is_empty() {
        let prefix = if is_quoted { "" } else { take(&mut rest, &["FM", "fm", "TM", "tm"]) };
        let is_next = |name: &&&str| {
            rest.get(..name.len()).is_some_and(|written| {
                written.eq_ignore_ascii_case(name)
                    && (written == **name
                        || !written.contains(char::is_uppercase)
                        || matches!(written, "Month" | "Mon" | "Day" | "Dy"))
            })
        };
        if let Some(name) = FIELDS.iter().find(is_next).filter(|_| !is_quoted) {
            let written;
            (written, rest) = rest.split_at(name.len());
            tokens.push(Token::Field { name, written, prefix, suffix: take(&mut rest, &["TH", "th", "SP"]) });
            continue;
        }
        let mut characters = rest.chars();
        match characters.next() {
            Some('"') => is_quoted = !is_quoted,
            Some('\\') if is_quoted || rest.starts_with("\\\"") => {
                tokens.push(Token::Literal(characters.next().unwrap_or('\\')))
            }
            next => tokens.extend(next.map(Token::Literal)),
        }
        rest = characters.as_str();
    }
    Ok(tokens)
}

/// The value of a field, and the width to which it is padded.
enum Part {
    Number(i64, usize),
    Word(String, usize),
}

pub(super) fn to_char(row: &Row<'_>) -> Result<Value> {
    let mut out = String::new();
    for token in tokens(row.text(1)?)? {
        let (name, written, prefix, suffix) = match token {
            Token::Field { name, written, prefix, suffix } => (name, written, prefix, suffix),
            Token::Literal(next) => {
                out.push(next);
                continue;
            }
        };
        let part = match row.kind(0) {
            Kind::Interval => interval_part(name, row.interval(0)?)?,
            Kind::Time => clock_part(name, row.int(0)?)?,
            Kind::Timestamp if name == "TZ" => continue,
            _ => date_part(name, row.int(0)?)?,
        };
        let is_padded = !prefix.eq_ignore_ascii_case("FM") || fraction_digits(name).is_some();
        out += &match part {
            Part::Number(number, width) => {
                let digits =
                    format!("{number:00$}", if is_padded { width + usize::from(number < 0) } else { 0 });
                format!("{digits}{}", ordinal(&digits, suffix))
            }
            Part::Word(_, _) if name == "OF" && !is_padded => "+0".to_owned(),
            Part::Word(word, width) => {
                match format!("{word:0$}", if prefix.is_empty() { width } else { 0 }) {
                    word if written == name => word.to_uppercase(),
                    word if written.starts_with(char::is_lowercase) => word.to_lowercase(),
                    word => word,
                }
            }
        };
    }
    Ok((!row.text(1)?.is_empty()).then_some(out).into())
}

fn date_part(name: &str, at: i64) -> Result<Part> {
    let get = |field| of_timestamp(field, at);
    let word = |names: &[&str], position: i64, is_short: bool| -> Result<Part> {
        let name = names.get(fit::<usize>(position)?).copied().unwrap_or_default();
        Ok(if is_short {
            Part::Word(name.chars().take(3).collect(), 0)
        } else {
            Part::Word(name.to_owned(), 9)
        })
    };
    let constant = |text: &str| Part::Word(text.to_owned(), 0);
    Ok(match name {
        "YYYY" | "YYY" | "YY" | "Y" => Part::Number(get("year")? % 10_i64.pow(fit(name.len())?), name.len()),
        "IYYY" | "IYY" | "IY" | "I" => {
            Part::Number(get("isoyear")? % 10_i64.pow(fit(name.len())?), name.len())
        }
        "Y,YYY" => constant(&format!("{},{:03}", get("year")? / 1_000, get("year")? % 1_000)),
        "CC" => Part::Number(get("century")?, 2),
        "Q" => Part::Number(get("quarter")?, 1),
        "MM" => Part::Number(get("month")?, 2),
        "MONTH" | "MON" => word(&MONTHS, get("month")? - 1, name == "MON")?,
        "RM" => {
            Part::Word(ROMAN.get(fit::<usize>(get("month")? - 1)?).copied().unwrap_or_default().to_owned(), 4)
        }
        "IW" => Part::Number(get("week")?, 2),
        "WW" => Part::Number((get("doy")? + 6) / 7, 2),
        "W" => Part::Number((get("day")? + 6) / 7, 1),
        "DDD" => Part::Number(get("doy")?, 3),
        "IDDD" => Part::Number((get("week")? - 1) * 7 + get("isodow")?, 3),
        "DD" => Part::Number(get("day")?, 2),
        "D" => Part::Number(get("dow")? + 1, 1),
        "ID" => Part::Number(get("isodow")?, 1),
        "DAY" | "DY" => word(&DAYS, get("dow")?, name == "DY")?,
        "J" => Part::Number(at.div_euclid(DAY_US) + 2_440_588, 1),
        "AD" | "BC" => constant("AD"),
        "A.D." | "B.C." => constant("A.D."),
        "TZ" => constant("UTC"),
        "OF" | "TZH" => constant("+00"),
        "TZM" => constant("00"),
        "FX" => constant(""),
        _ => clock_part(name, at.rem_euclid(DAY_US))?,
    })
}

fn interval_part(name: &str, interval: Interval) -> Result<Part> {
    Ok(match name {
        "DD" => Part::Number(interval.days, if interval.days < 0 { 1 } else { 2 }),
        "MM" if interval.months >= 0 => Part::Number(interval.months % 12, 2),
        "YYYY" => Part::Number(interval.months / 12, 4),
        _ => clock_part(name, interval.micros)?,
    })
}

fn fraction_digits(name: &str) -> Option<u8> {
    match name {
        "MS" => Some(3),
        "US" => Some(6),
        _ => name.strip_prefix("FF")?.parse().ok(),
    }
}

fn clock_part(name: &str, time: i64) -> Result<Part> {
    let hour = time / HOUR_US;
    Ok(match (name, fraction_digits(name)) {
        ("HH24", _) => Part::Number(hour, 2),
        ("HH12" | "HH", _) if time >= 0 => Part::Number((hour + 11) % 12 + 1, 2),
        ("MI", _) => Part::Number(time / MINUTE_US % 60, 2),
        ("SS", _) => Part::Number(time / SECOND_US % 60, 2),
        ("SSSS" | "SSSSS", _) => Part::Number(time / SECOND_US, 1),
        ("AM" | "PM" | "A.M." | "P.M.", _) => {
            Part::Word(name.replace(['A', 'P'], if hour % 24 < 12 { "A" } else { "P" }), 0)
        }
        (_, Some(digits)) if time >= 0 => {
            Part::Number(time % SECOND_US / 10_i64.pow((6 - digits).into()), digits.into())
        }
        _ => {
            return unsupported(
                format!("the pattern {name} for this interval or time"),
                "use DD, HH24, MI and SS",
            );
        }
    })
}

pub(super) fn parse(row: &Row<'_>) -> Result<Value> {
    let (text, pattern) = (row.text(0)?, row.text(1)?);
    let Some([year, month, day, hour, minute, second, micros]) = read(text, &tokens(pattern)?) else {
        return unsupported(
            format!("reading '{text}' as '{pattern}'"),
            "the text must match a pattern of YYYY, YY, MM, Mon, Month, DD, HH24, HH12, AM, MI, SS, MS and US",
        );
    };
    Ok((time::midnight(year, month, day)? + time::time_of_day(hour, minute, second as f64)? + micros).into())
}

/// Returns the fields from the year to the microsecond. Unlike PostgreSQL, it does not guess where a text does not match.
fn read(mut text: &str, tokens: &[Token<'_>]) -> Option<[i64; 7]> {
    let (mut fields, mut half_day) = ([1, 1, 1, 0, 0, 0, 0], None);
    for token in tokens {
        let name = match *token {
            _ if text.is_empty() => break,
            Token::Field { name, suffix: "", .. } => name,
            Token::Field { .. } => return None,
            Token::Literal(literal) => {
                text = text.strip_prefix(|next: char| {
                    next == literal || !next.is_alphanumeric() && !literal.is_alphanumeric()
                })?;
                continue;
            }
        };
        let (position, width) = match name {
            "YYYY" | "YY" => (0, name.len()),
            "MM" => (1, 2),
            "DD" => (2, 2),
            "HH24" | "HH12" | "HH" => (3, 2),
            "MI" => (4, 2),
            "SS" => (5, 2),
            "MS" | "US" => (6, fraction_digits(name)?.into()),
            _ => {
                let word;
                (word, text) = split_while(text, char::is_alphabetic);
                let is_word = |known: &&str| {
                    known.get(..3).filter(|_| name == "MON").unwrap_or(known).eq_ignore_ascii_case(word)
                };
                match name {
                    "MON" | "MONTH" => {
                        fields[1] = MONTHS.iter().zip(1..).find(|(month, _)| is_word(month))?.1
                    }
                    "AM" | "PM" => {
                        half_day = Some([("AM", 0), ("PM", 12)].iter().find(|(half, _)| is_word(half))?.1)
                    }
                    _ => return None,
                }
                continue;
            }
        };
        let digits;
        (digits, text) = text.split_at(split_while(text, |next| next.is_ascii_digit()).0.len().min(width));
        half_day = half_day.or(matches!(name, "HH12" | "HH").then_some(0));
        *fields.get_mut(position)? = match (name, digits.parse::<i64>().ok()?) {
            ("YY", year) => year + if year < 70 { 2000 } else { 1900 },
            ("MS" | "US", _) => format!("{digits:0<6}").parse().ok()?,
            (_, number) => number,
        };
    }
    if let Some(start) = half_day {
        fields[3] = (1..=12).contains(&fields[3]).then_some(fields[3] % 12 + start)?;
    }
    // Without a year, PostgreSQL takes 1 BC.
    (fields[0] > 1 && !text.starts_with(char::is_numeric)).then_some(fields)
}
