//! Turns the entries of `definitions` into the enum of fields, their table and their getters.

/// The names of an entry, which it may leave out.
macro_rules! list {
    () => {
        &[]
    };
    ($names:expr) => {
        &$names
    };
}

/// The extent of an entry, which it may leave out.
macro_rules! extent {
    () => {
        Extent::Message
    };
    ($extent:expr) => {
        $extent
    };
}

/// Another part that an entry may leave out.
macro_rules! optional {
    () => {
        None
    };
    ($value:expr) => {
        Some($value)
    };
}

/// Makes `Field` and `FIELDS` from one list, so that neither can lack a field.
macro_rules! fields {
    (
        $([$rows:ident] $($variant:ident {
            name: $name:literal,
            $(also: $also:expr,)?
            $(headings: $headings:expr,)?
            $(forms: [$($form:ident: $form_names:expr),*],)?
            about: $about:literal,
            ty: $ty:expr,
            $(extent: $extent:expr,)?
            $(only_in: $side:ident,)?
            getter: $getter:expr,
            $(in_row: $in_row:expr,)?
        })*)*
        ---
        $([$part_rows:ident] $(
            $part:ident: $part_name:literal, $part_ty:expr, $part_about:literal, $part_getter:expr;
        )*)*
    ) => {
        /// A property of messages, or of another kind of rows.
        #[derive(Debug, Clone, PartialEq, Eq)]
        #[expect(clippy::doc_markdown, reason = "these texts are the help")]
        pub enum Field {
            $($(#[doc = $about] $variant,)*)*
            $($(#[doc = $part_about] $part,)*)*
            /// Any text of the message's line in `list`.
            Line,
            /// The value of a record's header with this name.
            Header(Box<str>),
            /// A field of the message itself, by its JSON path.
            Path(JsonPath),
            Wireshark(&'static WiresharkField),
        }

        /// All fields with a name, in the order of `-f help`.
        pub static FIELDS: &[FieldInfo] = &[
            $($(FieldInfo {
                name: $name,
                also: list!($($also)?),
                headings: list!($($headings)?),
                forms: &[$($(Form { ty: FieldType::$form, names: &$form_names }),*)?],
                field: Field::$variant,
                rows: RowKind::$rows,
                ty: $ty,
                about: $about,
                only_in: optional!($(Side::$side)?),
            },)*)*
            $($(FieldInfo {
                name: $part_name,
                also: &[],
                headings: &[],
                forms: &[],
                field: Field::$part,
                rows: RowKind::$part_rows,
                ty: $part_ty,
                about: $part_about,
                only_in: None,
            },)*)*
        ];

        #[allow(clippy::inline_always, reason = "it lets the compiler merge these matches with those of the callers")]
        #[allow(clippy::match_same_arms, reason = "each field has its own entry")]
        impl Field {
            /// How the values of the field are read.
            #[inline(always)]
            pub fn getter(&self) -> Getter<'_> {
                match self {
                    $($(Self::$variant => $getter,)*)*
                    $($(Self::$part => Getter::Row($part_getter),)*)*
                    Self::Line => Getter::Line,
                    Self::Header(_) => Getter::Record(RecordGetter::Header),
                    Self::Path(path) => Getter::Path(path),
                    Self::Wireshark(field) => Getter::Wireshark(field),
                }
            }

            /// How its one value in a batch, a record or a leaf is read, if it has one.
            pub fn in_row(&self) -> Option<RowGetter> {
                match self {
                    $($(Self::$variant => optional!($($in_row)?),)*)*
                    $($(Self::$part => Some($part_getter),)*)*
                    Self::Line | Self::Header(_) | Self::Path(_) | Self::Wireshark(_) => None,
                }
            }

            /// What one value of the field describes.
            #[inline(always)]
            pub fn extent(&self) -> Extent {
                match self {
                    $($(Self::$variant => extent!($($extent)?),)*)*
                    $($(Self::$part => Extent::Row(RowKind::$part_rows),)*)*
                    Self::Header(_) => Extent::Record,
                    Self::Path(_) => Extent::AnyElement,
                    Self::Wireshark(field) if field.is_stream() => Extent::Connection,
                    Self::Wireshark(_) | Self::Line => Extent::Message,
                }
            }
        }

        impl fmt::Display for Field {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $($(Self::$variant => f.write_str($name),)*)*
                    $($(Self::$part => f.write_str($part_name),)*)*
                    Self::Line => f.write_str("text"),
                    Self::Header(name) => write!(f, "records.headers.{name}"),
                    Self::Path(path) => path.fmt(f),
                    Self::Wireshark(field) => f.write_str(field.name),
                }
            }
        }
    };
}

pub(super) use {extent, fields, list, optional};
