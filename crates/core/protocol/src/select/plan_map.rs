//! Values by message version.

use std::marker::PhantomData;
use std::ptr;

use foldhash::HashMap;

use crate::protocol::Plan;

/// A value for each plan, created on first use.
#[derive(Debug)]
pub struct PlanMap<'p, T> {
    /// By the address of the plan.
    values: HashMap<usize, T>,
    plans: PhantomData<&'p Plan>,
}

impl<T> Default for PlanMap<'_, T> {
    fn default() -> Self {
        Self { values: HashMap::default(), plans: PhantomData }
    }
}

impl<'p, T> PlanMap<'p, T> {
    #[inline]
    /// Returns the value for a plan, which is created on first use.
    pub fn get_or_insert_with(&mut self, plan: &'p Plan, create: impl FnOnce() -> T) -> &mut T {
        self.values.entry(ptr::from_ref(plan).addr()).or_insert_with(create)
    }
}
