//! Gives up the busiest connections while live traffic is too fast, so that the others stay whole.
//!
//! Their segments are still put in order and watched, but the sink gets a gap instead of their bytes.

use std::cmp::Reverse;

use super::Reassembler;

impl Reassembler {
    /// Gives up the fewest connections that together have caused half of the load since the last call of this
    /// or of [`Reassembler::resume_all`].
    #[cold]
    pub(crate) fn give_up_busiest(&mut self) {
        let flows = self.slots.iter_mut().filter_map(|slot| slot.flow.as_mut());
        let mut busy: Vec<_> = flows.filter_map(|flow| Some((flow.take_load()?, flow))).collect();
        busy.sort_by_key(|(load, flow)| (Reverse(*load), flow.id()));
        let mut excess = busy.iter().map(|(load, _)| load).sum::<u64>().div_ceil(2);
        for (load, flow) in busy {
            if excess == 0 {
                break;
            }
            excess = excess.saturating_sub(load);
            self.counters.given_up += u64::from(flow.give_up());
        }
    }

    /// Passes on the next bytes of all connections again.
    #[cold]
    pub(crate) fn resume_all(&mut self) {
        self.slots.iter_mut().filter_map(|slot| slot.flow.as_mut()).for_each(super::Flow::resume);
    }
}
