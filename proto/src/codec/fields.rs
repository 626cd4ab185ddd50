//! The field codecs of [`messages!`](super::messages). Each is a module with a `write` and a `read` function.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use bytes::Bytes;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::{AuditIndex, Incarnation, NodeId, Revision};
use only1mcp_domain::model::{CallConditions, FlowLabels};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Amounts;
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::flow::{read_labels, write_labels};
use super::messages::codecs;
use super::model::price::{read_amounts, write_amounts};
use super::parts::{self, FromWire, Raw, Text};
use crate::{log, model};

/// A newtype that is a `uint64` on the wire.
pub(crate) trait Number {
    fn from_number(number: u64) -> Self;
    fn number(&self) -> u64;
}

macro_rules! numbers {
    ($($ty:ident),*) => {$(
        impl Number for $ty {
            fn from_number(number: u64) -> Self {
                Self(number)
            }

            fn number(&self) -> u64 {
                self.0
            }
        }
    )*};
}

numbers!(AuditIndex, Incarnation, NodeId, Revision, TimestampMs);

codecs! {
    identity[T: Clone] T => T,
        |value| value.clone(),
        |_, wire| Ok(wire);
    byte_vec[] Vec<u8> => Bytes,
        |value| value.clone().into(),
        |_, wire| Ok(wire.to_vec());
    optional_byte_vec[] Option<Vec<u8>> => Option<Bytes>,
        |value| value.clone().map(Into::into),
        |_, wire| Ok(wire.map(|bytes| bytes.to_vec()));
    byte_array[const N: usize] [u8; N] => Bytes,
        |value| Bytes::copy_from_slice(value),
        |what, wire| parts::fixed(what, &wire);
    secret[] Secret32 => Bytes,
        |value| Bytes::copy_from_slice(&value.0),
        |what, wire| parts::fixed(what, &wire).map(Secret32);

    number[T: Number] T => u64,
        |value| value.number(),
        |_, wire| Ok(T::from_number(wire));
    optional_number[T: Number] Option<T> => Option<u64>,
        |value| value.as_ref().map(T::number),
        |_, wire| Ok(wire.map(T::from_number));

    // An empty string is omitted.
    unless_empty[] String => Option<String>,
        |value| Some(value.clone()).filter(|text| !text.is_empty()),
        |_, wire| Ok(wire.unwrap_or_default());
    text[T: Text] T => String,
        |value| value.to_wire(),
        |what, wire| parts::text(what, &wire);
    optional_text[T: Text] Option<T> => Option<String>,
        |value| parts::write_text(value.as_ref()),
        |what, wire| parts::optional_text(what, wire.as_deref());
    text_list[T: Text] Vec<T> => Vec<String>,
        |value| parts::write_list(value),
        |what, wire| parts::text_list(what, &wire);
    optional_text_list[T: Text] Option<Vec<T>> => Option<model::TextList>,
        |value| value.as_ref().map(|list| model::TextList { items: parts::write_list(list) }),
        |what, wire| wire.map(|list| parts::text_list(what, &list.items)).transpose();

    parsed[T: Display + FromStr<Err: Display>] T => String,
        |value| value.to_string(),
        |what, wire| parts::parsed(what, &wire);
    optional_parsed[T: Display + FromStr<Err: Display>] Option<T> => Option<String>,
        |value| value.as_ref().map(T::to_string),
        |what, wire| wire.map(|text| parts::parsed(what, &text)).transpose();
    parsed_list[T: Display + FromStr<Err: Display>] Vec<T> => Vec<String>,
        |value| parts::display_list(value),
        |what, wire| parts::parsed_list(what, &wire);
    optional_parsed_list[T: Display + FromStr<Err: Display>] Option<Vec<T>> => Option<model::TextList>,
        |value| value.as_ref().map(|list| model::TextList { items: parts::display_list(list) }),
        |what, wire| wire.map(|list| parts::parsed_list(what, &list.items)).transpose();

    raw[T: Raw] T => Bytes,
        |value| value.to_wire(),
        |what, wire| parts::raw(what, &wire);
    optional_raw[T: Raw] Option<T> => Option<Bytes>,
        |value| value.as_ref().map(T::to_wire),
        |what, wire| parts::optional_raw(what, wire.as_deref());

    money[] i128 => Bytes,
        |value| parts::write_money(*value),
        |what, wire| parts::money(what, &wire);
    usd[] PicoUsd => Bytes,
        |value| parts::write_money(value.0),
        |what, wire| parts::money(what, &wire).map(PicoUsd);
    optional_money[] Option<i128> => Option<Bytes>,
        |value| value.map(parts::write_money),
        |what, wire| wire.map(|bytes| parts::money(what, &bytes)).transpose();
    // The admin API's JSON needs amounts with presence.
    present_money[] i128 => Option<Bytes>,
        |value| Some(parts::write_money(*value)),
        |what, wire| parts::money(what, &wire.unwrap_or_default());
    // Zero is omitted, so that values from before the field existed keep their bytes.
    money_or_zero[] i128 => Bytes,
        |value| if *value == 0 { Bytes::new() } else { parts::write_money(*value) },
        |what, wire| if wire.is_empty() { Ok(0) } else { parts::money(what, &wire) };

    enumeration[D: Copy + FromWire<W>, W: From<D> + Into<i32> + TryFrom<i32>] D => i32,
        |value| W::from(*value).into(),
        |what, wire| parts::enumeration::<W, D>(what, wire);
    optional_enumeration[D: Copy + FromWire<W>, W: From<D> + Into<i32> + TryFrom<i32>] Option<D> => Option<i32>,
        |value| value.map(|value| W::from(value).into()),
        |what, wire| wire.map(|number| parts::enumeration::<W, D>(what, number)).transpose();
    // Zero stands for no value.
    enumeration_or_zero[D: Copy + FromWire<W>, W: From<D> + Into<i32> + TryFrom<i32>] Option<D> => i32,
        |value| value.map_or(0, |value| W::from(value).into()),
        |what, wire| (wire != 0).then(|| parts::enumeration::<W, D>(what, wire)).transpose();
    enumeration_list[D: Copy + FromWire<W>, W: From<D> + Into<i32> + TryFrom<i32>] Vec<D> => Vec<i32>,
        |value| value.iter().map(|value| W::from(*value).into()).collect(),
        |what, wire| wire.into_iter().map(|number| parts::enumeration::<W, D>(what, number)).collect();

    message[D: TryFrom<W, Error = DecodeError>, W: for<'a> From<&'a D>] D => Option<W>,
        |value| Some(W::from(value)),
        |what, wire| parts::record(what, wire);
    // A missing message is read like an empty one.
    message_or_empty[D: TryFrom<W, Error = DecodeError>, W: Default + for<'a> From<&'a D>] D => Option<W>,
        |value| Some(W::from(value)),
        |_, wire| wire.unwrap_or_default().try_into();
    // The default is omitted, so that values from before the field existed keep their bytes.
    unless_default[D: Default + PartialEq + TryFrom<W, Error = DecodeError>, W: for<'a> From<&'a D>] D => Option<W>,
        |value| (*value != D::default()).then(|| W::from(value)),
        |_, wire| wire.map_or_else(|| Ok(D::default()), D::try_from);
    optional_message[D: TryFrom<W, Error = DecodeError>, W: for<'a> From<&'a D>] Option<D> => Option<W>,
        |value| value.as_ref().map(W::from),
        |_, wire| wire.map(D::try_from).transpose();
    // Only the domain boxes the value.
    optional_box[D: TryFrom<W, Error = DecodeError>, W: for<'a> From<&'a D>] Option<Box<D>> => Option<W>,
        |value| value.as_deref().map(W::from),
        |_, wire| wire.map(|wire| D::try_from(wire).map(Box::new)).transpose();
    boxed_message[D: TryFrom<W, Error = DecodeError>, W: for<'a> From<&'a D>] Option<Box<D>> => Option<Box<W>>,
        |value| value.as_deref().map(|value| Box::new(W::from(value))),
        |_, wire| wire.map(|wire| D::try_from(*wire).map(Box::new)).transpose();
    message_list[D: TryFrom<W, Error = DecodeError>, W: for<'a> From<&'a D>] Vec<D> => Vec<W>,
        |value| value.iter().map(W::from).collect(),
        |_, wire| wire.into_iter().map(D::try_from).collect();

    conditions[] Option<Arc<CallConditions>> => Option<Box<model::CallConditions>>,
        |value| value.as_deref().map(|conditions| Box::new(conditions.into())),
        |_, wire| wire.map_or(Ok(None), |wire| CallConditions::try_from(*wire).map(CallConditions::shared));
    flow_labels[] FlowLabels => Vec<String>,
        |value| write_labels(*value),
        |what, wire| read_labels(what, &wire);
    amounts[] Amounts => Vec<model::MeterAmount>,
        |value| write_amounts(value),
        |what, wire| read_amounts(what, &wire);
    groups[] Option<Vec<String>> => Option<log::Groups>,
        |value| value.clone().map(|names| log::Groups { names }),
        |_, wire| Ok(wire.map(|groups| groups.names));
}
