//! Tracks the earliest time of data that was received, but not passed on yet.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use kafkascope_base::time::Time;

/// The times since which connections have held back data. Updating one is a store; the order is restored on demand.
#[derive(Debug, Default)]
pub(crate) struct Holds {
    slots: Vec<Slot>,
    free: Vec<u32>,
    /// Lower bounds of the slots' times.
    queue: BinaryHeap<Reverse<(Time, u32)>>,
}

#[derive(Debug, Default)]
struct Slot {
    since: Option<Time>,
    /// The time of its valid entry in the queue.
    queued: Option<Time>,
}

/// The slot of a connection, once it has needed one.
#[derive(Debug, Default)]
pub(crate) struct Hold(Option<u32>);

impl Holds {
    #[inline]
    pub(crate) fn set(&mut self, hold: &mut Hold, since: Option<Time>) {
        let known = hold.0.and_then(|number| self.slots.get(number as usize)?.since);
        // Most packets find nothing held, and leave nothing.
        if since.is_some() || known.is_some() {
            self.store(hold, since);
        }
    }

    fn store(&mut self, hold: &mut Hold, since: Option<Time>) {
        let number = *hold.0.get_or_insert_with(|| {
            self.free.pop().unwrap_or_else(|| {
                self.slots.push(Slot::default());
                self.slots.len() as u32 - 1
            })
        });
        let Some(slot) = self.slots.get_mut(number as usize) else { return };
        slot.since = since;
        if let Some(time) = since.filter(|time| slot.queued.is_none_or(|queued| *time < queued)) {
            slot.queued = since;
            self.queue.push(Reverse((time, number)));
        }
    }

    /// Frees the slot of a connection that has ended.
    pub(crate) fn remove(&mut self, hold: &mut Hold) {
        self.set(hold, None);
        self.free.extend(hold.0.take());
    }

    /// The earliest time. Those before `floor` were given up, and are ignored until they are set again.
    #[inline]
    pub(crate) fn earliest(&mut self, floor: Option<Time>) -> Option<Time> {
        if self.queue.is_empty() { None } else { self.search(floor) }
    }

    /// Brings the first entries of the queue up to date until one is valid.
    fn search(&mut self, floor: Option<Time>) -> Option<Time> {
        loop {
            let Reverse((time, number)) = *self.queue.peek()?;
            let slot = self.slots.get_mut(number as usize)?;
            let since = slot.since.filter(|since| Some(*since) >= floor);
            if since == Some(time) && slot.queued == since {
                return since;
            }
            self.queue.pop();
            if slot.queued == Some(time) {
                slot.queued = since;
                self.queue.extend(since.map(|since| Reverse((since, number))));
            }
        }
    }
}

/// The earlier one of two times that may be absent.
#[inline]
pub(crate) fn earlier(one: Option<Time>, other: Option<Time>) -> Option<Time> {
    match (one, other) {
        (Some(one), Some(other)) => Some(one.min(other)),
        _ => one.or(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equals_the_minimum_of_all_times() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut holds = Holds::default();
        let mut connections: Vec<(Hold, Option<Time>)> = (0..8).map(|_| (Hold::default(), None)).collect();
        for step in 0..5000 {
            let (hold, since) = &mut connections[random.usize(..8)];
            *since = random.bool().then(|| Time::from_nanoseconds(step + random.i64(-20..20)));
            if since.is_none() && random.bool() {
                holds.remove(hold);
            } else {
                holds.set(hold, *since);
            }
            if random.bool() {
                let floor = Some(Time::from_nanoseconds(step - 15));
                let expected = connections.iter().filter_map(|(_, since)| *since).filter(|time| Some(*time) >= floor);
                assert_eq!(holds.earliest(floor), expected.min());
            }
        }
    }
}
