//! Generates both conversions between a domain value and its message from one list of fields.

/// Implements `From<&Domain>` for the message and `TryFrom<Message>` for the domain struct.
///
/// A field is written `name as wire_name: codec`. The wire name defaults to the domain name. The codec is a module of
/// `fields.rs`, or one that `codecs!` defines in the same file; without one, the field has the same type on both sides.
/// `+ name: Type { … }` after the list is a nested struct whose fields the message holds directly. Fields are decoded in
/// the order of the list, and a field that is missing from it is a compile error.
macro_rules! messages {
    ($(
        $domain:ident <=> $package:ident::$wire:ident {
            $($field:ident $(as $wire_field:ident)? $(: $codec:ident)?),* $(,)?
        }
        $(+ $part:ident: $part_type:ident {
            $($inner:ident $(as $wire_inner:ident)? $(: $inner_codec:ident)?),* $(,)?
        })*
    )*) => {$(
        messages!(@impl $domain $package $wire
            $([$field; $($wire_field)? $field; $($codec)? identity])*
            $({$part $part_type $([$inner; $($wire_inner)? $inner; $($inner_codec)? identity])*})*
        );
    )*};
    // Of the two candidates for a wire name or a codec, the second is the default.
    (@impl $domain:ident $package:ident $wire:ident
        $([$field:ident; $wire_field:ident $($_name:ident)?; $codec:ident $($_codec:ident)?])*
        $({$part:ident $part_type:ident
            $([$inner:ident; $wire_inner:ident $($_inner:ident)?; $inner_codec:ident $($_inner_codec:ident)?])*
        })*
    ) => {
        impl From<&$domain> for $package::$wire {
            fn from(value: &$domain) -> Self {
                #[allow(unused_imports, reason = "all codecs may be local")]
                use $crate::codec::fields::*;
                Self {
                    $($wire_field: $codec::write(&value.$field),)*
                    $($($wire_inner: $inner_codec::write(&value.$part.$inner),)*)*
                }
            }
        }

        impl TryFrom<$package::$wire> for $domain {
            type Error = $crate::codec::DecodeError;

            fn try_from(wire: $package::$wire) -> Result<Self, Self::Error> {
                #[allow(unused_imports, reason = "all codecs may be local")]
                use $crate::codec::fields::*;
                Ok(Self {
                    $($field: messages!(@read wire $wire $wire_field $codec),)*
                    $($part: $part_type { $($inner: messages!(@read wire $wire $wire_inner $inner_codec),)* },)*
                })
            }
        }
    };
    (@read $value:ident $wire:ident $field:ident $codec:ident) => {
        $codec::read(concat!(stringify!($wire), ".", stringify!($field)), $value.$field)?
    };
}

/// Like [`messages!`], for pairs. The two fields are those of the message, and each names its codec.
macro_rules! pairs {
    ($(
        $pair:ty: $package:ident::$wire:ident { $first:ident: $first_codec:ident, $second:ident: $second_codec:ident }
    )*) => {$(
        impl From<&$pair> for $package::$wire {
            fn from((first, second): &$pair) -> Self {
                #[allow(unused_imports, reason = "all codecs may be local")]
                use $crate::codec::fields::*;
                Self { $first: $first_codec::write(first), $second: $second_codec::write(second) }
            }
        }

        impl TryFrom<$package::$wire> for $pair {
            type Error = $crate::codec::DecodeError;

            fn try_from(wire: $package::$wire) -> Result<Self, Self::Error> {
                #[allow(unused_imports, reason = "all codecs may be local")]
                use $crate::codec::fields::*;
                Ok((
                    $crate::codec::messages::messages!(@read wire $wire $first $first_codec),
                    $crate::codec::messages::messages!(@read wire $wire $second $second_codec),
                ))
            }
        }
    )*};
}

/// Defines field codecs: `name[generic parameters] Domain => Wire`, then the bodies of `write` and `read`.
macro_rules! codecs {
    ($(
        $name:ident[$($generics:tt)*] $domain:ty => $wire:ty,
        |$value:ident| $write:expr,
        |$what:pat_param, $input:ident| $read:expr;
    )*) => {$(
        #[allow(clippy::ptr_arg, reason = "every codec takes a reference to the field's own type")]
        pub(crate) mod $name {
            #[allow(unused_imports, reason = "a codec may need only built-in types")]
            use super::*;

            #[inline]
            pub(crate) fn write<$($generics)*>($value: &$domain) -> $wire {
                $write
            }

            #[inline]
            pub(crate) fn read<$($generics)*>(
                $what: &'static str,
                $input: $wire,
            ) -> $crate::codec::parts::Decoded<$domain> {
                $read
            }
        }
    )*};
}

pub(crate) use {codecs, messages, pairs};
