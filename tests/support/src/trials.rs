//! The number of random trials. Written cases, such as commands, captures and rules, always run in full.

/// The factor for the number of random trials, from `KAFKASCOPE_THOROUGH` (default: 1).
pub fn thoroughness() -> u32 {
    std::env::var("KAFKASCOPE_THOROUGH").map_or(1, |number| number.parse().expect("KAFKASCOPE_THOROUGH is a number"))
}

/// Random numbers that are the same in each run. `KAFKASCOPE_SEED` selects another draw.
pub fn seeded() -> fastrand::Rng {
    let seed = std::env::var("KAFKASCOPE_SEED").map_or(0, |seed| seed.parse().expect("KAFKASCOPE_SEED is a number"));
    fastrand::Rng::with_seed(seed)
}

/// Draws `usual` times [`thoroughness`] of the places where a test can cut, damage or look at one input.
pub fn random_trials<T>(places: impl IntoIterator<Item = T>, usual: usize) -> Vec<T> {
    let mut places: Vec<T> = places.into_iter().collect();
    seeded().shuffle(&mut places);
    places.truncate(usual * thoroughness() as usize);
    places
}
