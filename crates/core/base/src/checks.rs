//! Checks that only development builds make.
//!
//! Those builds turn on debug assertions for this crate alone, so [`debug_assert!`] would do nothing elsewhere.

/// Whether this is a development build.
pub const ARE_ON: bool = cfg!(debug_assertions);

/// Like [`assert!`] in a development build. Otherwise, the condition isn't evaluated.
#[macro_export]
macro_rules! dev_assert {
    ($($arguments:tt)*) => {
        if $crate::checks::ARE_ON {
            assert!($($arguments)*);
        }
    };
}

#[cfg(test)]
mod tests {
    #[test]
    #[should_panic = "2 is no odd number"]
    fn checks_are_on_in_tests() {
        let number = std::hint::black_box(2);
        dev_assert!(number % 2 == 1, "{number} is no odd number");
    }
}
