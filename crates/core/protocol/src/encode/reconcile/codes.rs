//! Turns the names of codes into their numbers. These are the names that trees show after a value.

use kafkascope_base::suggest::did_you_mean;

use crate::encode::error::invalid;
use crate::encode::json::members::Converted;
use crate::encode::keys::{is_same_name, shortened};
use crate::protocol::{Enumeration, EnumerationId, Enumerations};

/// An error lists all names if there are at most this many.
const MAX_LISTED: usize = 20;

/// The number for a name or, in a bit field, for names that are separated by commas.
pub(super) fn code_of(enumerations: &Enumerations, id: EnumerationId, name: &str) -> Converted<i64> {
    if let Ok(number) = name.parse() {
        return Ok(number);
    }
    if Some(id) == enumerations.errors()
        && let Some(error) = enumerations.find_error(name)
    {
        return Ok(error.code);
    }
    let Some(enumeration) = enumerations.get(id) else { return Err(invalid("expected a number")) };
    let names_of_bits = enumeration.bits.as_deref().and_then(|bits| enumerations.by_name(bits));
    match (find(enumeration, name), names_of_bits) {
        (Err(_), Some(bits)) => name.split(',').try_fold(0, |set, name| Ok(set | (1 << find(bits, name)?))),
        (found, _) => found,
    }
}

fn find(enumeration: &Enumeration, name: &str) -> Converted<i64> {
    let known = || enumeration.codes.iter().filter(|code| !code.name.is_empty());
    if let Some(code) = known().find(|code| is_same_name(name, &code.name)) {
        return Ok(code.code);
    }
    let names: Vec<&str> = known().map(|code| &*code.name).collect();
    if names.len() > MAX_LISTED {
        return Err(invalid(format!("expected a number or a known name{}", did_you_mean(&shortened(name), names))));
    }
    Err(invalid(format!("expected a number, or one of these names: {}", names.join(", "))))
}
