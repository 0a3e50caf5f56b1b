//! `single-records`: a producer sends every record in a request of its own.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    super::small_batches::find_among(cx, cases, true);
}
