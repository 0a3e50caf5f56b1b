//! The values that the text of a finding is made from.
//!
//! A rule declares them as structs with [`figures!`](crate::figures). They are defined in this crate because violations of
//! the protocol get their figures while the messages pass.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::{Bound, Measured};
use kafkascope_protocol::protocol::ApiKey;

use crate::model::Details;
use crate::observation::{Client, Place, Symbol};

/// Declares the structs of figures of one file, and the function `layouts`, which lists them for the tests.
///
/// ```text
/// figures! {
///     /// A client that asks for metadata in a loop.
///     #[fills("Summary", "Inference: retrying")]
///     struct Storm {
///         per_second: u64,
///         longest_pause: Option<Duration>,
///     }
/// }
/// ```
///
/// `fills` lists the headings on the rule's page whose templates the struct is for. A field has the name of a placeholder.
/// A struct without `fills` can be a field of other structs, to which it adds its own fields.
#[macro_export]
macro_rules! figures {
    ($(
        $(#[doc = $doc:literal])*
        $(#[fills($($heading:literal),+ $(,)?)])?
        $visibility:vis struct $name:ident {
            $($(#[doc = $field_doc:literal])* $field_visibility:vis $field:ident: $type:ty),* $(,)?
        }
    )+) => {
        $(
            $(#[doc = $doc])*
            #[derive(Debug, Clone)]
            #[allow(clippy::struct_excessive_bools, reason = "each flag chooses a part of a text")]
            $visibility struct $name {
                $($(#[doc = $field_doc])* $field_visibility $field: $type),*
            }

            #[allow(unused_variables, reason = "a struct may have no fields")]
            impl $crate::figure::Figures for $name {
                const HEADINGS: &'static [&'static str] = &[$($($heading),+)?];

                fn declare(_: &'static str, fields: &mut Vec<$crate::figure::Declaration>) {
                    $(<$type as $crate::figure::Figures>::declare(stringify!($field), fields);)*
                }

                fn append(self, _: &'static str, values: &mut $crate::figure::NamedFigures) {
                    $($crate::figure::Figures::append(self.$field, stringify!($field), values);)*
                }
            }
        )+

        #[allow(dead_code, reason = "only tests read the layouts")]
        pub(crate) fn layouts() -> Vec<$crate::figure::Layout> {
            vec![$($crate::figure::Layout::of::<$name>()),+]
        }
    };
}

/// A value in a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Figure {
    /// `None` or `false`. The optional parts of a template that name it are left out.
    Missing,
    /// `true`, which prints nothing.
    Flag,
    Number(i128),
    Duration(Duration),
    /// A name from the wire, printed in quotation marks.
    Name(Symbol),
    Place(Place),
    Api(ApiKey),
    Error(ErrorCode),
    /// Text that is already escaped.
    Text(String),
    /// The values of [`Details`] that differ.
    Several(Details<Figure>),
    /// The value of the first instance, from which a later one differs. See [`Filled::compare`].
    OfFirst(Box<Figure>),
    /// A number or a duration that is only a bound, printed after `at least` or `at most`.
    Bound(Bound, Box<Figure>),
}

impl Figure {
    /// Converts the value of one field.
    pub(crate) fn of(value: impl Figures) -> Self {
        let mut values = Vec::new();
        value.append("", &mut values);
        values.pop().map_or(Self::Missing, |(_, figure)| figure)
    }
}

/// An error code, printed by its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ErrorCode(pub i64);

/// The figures of one case, by the names of their placeholders.
pub type NamedFigures = Vec<(&'static str, Figure)>;

/// The values of a struct of figures, whatever its type.
#[derive(Debug, Clone, Default)]
pub struct Filled {
    /// The headings of the templates that the struct was declared for.
    pub headings: &'static [&'static str],
    values: NamedFigures,
}

impl Filled {
    pub fn new<F: Figures>(figures: F) -> Self {
        Self { headings: F::HEADINGS, values: Vec::new() }.and(figures)
    }

    /// Adds the values of another struct.
    #[must_use]
    pub fn and(mut self, figures: impl Figures) -> Self {
        figures.append("", &mut self.values);
        self
    }

    /// Marks the figures in which a later instance differs, so that no text can say them of all instances.
    pub fn compare(&mut self, later: &Self) {
        for (name, figure) in &mut self.values {
            if !matches!(figure, Figure::OfFirst(_)) && later.get(name) != Some(figure) {
                *figure = Figure::OfFirst(Box::new(figure.clone()));
            }
        }
    }

    pub fn get(&self, name: &str) -> Option<&Figure> {
        self.values.iter().find(|(own, _)| *own == name).map(|(_, figure)| figure)
    }
}

/// A struct of figures, or the type of one of its fields.
pub trait Figures {
    /// The headings of the templates that a struct fills.
    const HEADINGS: &'static [&'static str] = &[];

    /// Lists the figures that a field with this type and name provides.
    fn declare(name: &'static str, fields: &mut Vec<Declaration>);

    /// Adds the values of these figures.
    fn append(self, name: &'static str, values: &mut NamedFigures);
}

/// What a struct of figures provides, for holding it against a page.
#[derive(Debug, Clone)]
pub struct Layout {
    pub name: &'static str,
    pub headings: &'static [&'static str],
    pub fields: Vec<Declaration>,
}

impl Layout {
    pub fn of<F: Figures>() -> Self {
        let mut fields = Vec::new();
        F::declare("", &mut fields);
        Self { name: std::any::type_name::<F>(), headings: F::HEADINGS, fields }
    }
}

/// One figure of a [`Layout`].
#[derive(Debug, Clone, Copy)]
pub struct Declaration {
    pub name: &'static str,
    pub kind: Kind,
    /// It can be missing, so a template may only name it in brackets.
    pub is_optional: bool,
}

/// What a figure is, whatever its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Flag,
    Number,
    Offset,
    Duration,
    Name,
    Host,
    Address,
    Place,
    Api,
    Error,
    Text,
}

/// Makes types usable as fields, each with its [`Kind`] and its conversion.
macro_rules! single_figures {
    ($($kind:ident: |$value:ident: $type:ty| $figure:expr;)*) => {
        $(impl $crate::figure::Figures for $type {
            fn declare(name: &'static str, fields: &mut Vec<$crate::figure::Declaration>) {
                let kind = $crate::figure::Kind::$kind;
                let is_optional = kind == $crate::figure::Kind::Flag;
                fields.push($crate::figure::Declaration { name, kind, is_optional });
            }

            fn append(self, name: &'static str, values: &mut $crate::figure::NamedFigures) {
                let $value = self;
                values.push((name, $figure));
            }
        })*
    };
}
pub(crate) use single_figures;

single_figures! {
    Flag: |is_set: bool| if is_set { Figure::Flag } else { Figure::Missing };
    Number: |number: i16| Figure::Number(number.into());
    Number: |number: i32| Figure::Number(number.into());
    Number: |number: i64| Figure::Number(number.into());
    Number: |number: u16| Figure::Number(number.into());
    Number: |number: u32| Figure::Number(number.into());
    Number: |number: u64| Figure::Number(number.into());
    Number: |number: usize| Figure::Number((number as u64).into());
    Duration: |duration: Duration| Figure::Duration(duration);
    Name: |name: Symbol| Figure::Name(name);
    Name: |client: Client| match client {
        Client::Id(id) => Figure::Name(id),
        Client::Address(host) => Figure::Text(host.to_string()),
    };
    Host: |host: IpAddr| Figure::Text(host.to_string());
    Address: |address: SocketAddr| Figure::Text(address.to_string());
    Place: |place: Place| Figure::Place(place);
    Api: |api: ApiKey| Figure::Api(api);
    Error: |code: ErrorCode| Figure::Error(code);
    Text: |text: String| Figure::Text(text);
    Text: |text: &str| Figure::Text(text.to_owned());
}

impl<F: Figures> Figures for Measured<F> {
    fn declare(name: &'static str, fields: &mut Vec<Declaration>) {
        F::declare(name, fields);
    }

    fn append(self, name: &'static str, values: &mut NamedFigures) {
        if self.is_exact() {
            return self.value.append(name, values);
        }
        values.push((name, Figure::Bound(self.bound, Box::new(Figure::of(self.value)))));
    }
}

impl<F: Figures> Figures for Option<F> {
    fn declare(name: &'static str, fields: &mut Vec<Declaration>) {
        let mut inner = Vec::new();
        F::declare(name, &mut inner);
        fields.extend(inner.into_iter().map(|field| Declaration { is_optional: true, ..field }));
    }

    fn append(self, name: &'static str, values: &mut NamedFigures) {
        if let Some(figures) = self {
            return figures.append(name, values);
        }
        let mut fields = Vec::new();
        F::declare(name, &mut fields);
        values.extend(fields.iter().map(|field| (field.name, Figure::Missing)));
    }
}
