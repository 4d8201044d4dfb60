//! The random numbers of a simulation, which are the same for a seed on every machine.

use super::view::Set;
use std::cell::Cell;

/// The generator SplitMix64.
pub struct Random(Cell<u64>);

impl Random {
    pub fn new(seed: u64) -> Self {
        Self(Cell::new(seed))
    }

    fn bits(&self) -> u64 {
        let mut bits = self.0.get().wrapping_add(0x9e37_79b9_7f4a_7c15);
        self.0.set(bits);
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ (bits >> 31)
    }

    /// Draws a number that is at least 0, and less than 1.
    pub fn fraction(&self) -> f64 {
        (self.bits() >> 11) as f64 / (1u64 << 53) as f64
    }

    pub fn at_most(&self, most: u64) -> u64 {
        ((u128::from(self.bits()) * (u128::from(most) + 1)) >> 64) as u64
    }

    pub fn below(&self, count: usize) -> usize {
        self.at_most(count as u64 - 1) as usize
    }

    pub fn pick<'a, T>(&self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }

    /// Draws a set that has about every second server.
    pub fn half(&self) -> Set {
        Set(self.bits())
    }

    /// Draws an index below `count`, unless all weights are 0.
    pub fn weighted(&self, count: usize, weight_at: impl Fn(usize) -> f64) -> Option<usize> {
        let (mut drawn, mut total) = (None, 0.0);
        for index in 0..count {
            let weight = weight_at(index);
            total += weight;
            if weight > 0.0 && self.fraction() < weight / total {
                drawn = Some(index);
            }
        }
        drawn
    }
}
