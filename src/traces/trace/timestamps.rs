//! Distributes requests whose timestamps are whole seconds over these seconds. Otherwise all requests of a second would
//! be scheduled at the same time, and response times would show the resolution of the recording clock.

const NS_PER_S: u64 = 1_000_000_000;

/// Distributes equal `times` evenly over their second, if all are whole seconds. The times are in nanoseconds and in
/// rising order. The new times are never earlier than `floor_ns`, so a group of equal times that is divided between two
/// calls stays in order.
pub fn spread(times: &mut [u64], floor_ns: u64) {
    let is_whole = times.iter().all(|time| time % NS_PER_S == 0);
    let mut floor_ns = floor_ns;
    for run in times.chunk_by_mut(|one, other| one == other) {
        let length = run.len() as u64;
        for (place, time) in (0..).zip(run) {
            if is_whole {
                *time += place * NS_PER_S / length;
            }
            floor_ns = floor_ns.max(*time);
            *time = floor_ns;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_distributed_over_the_second_in_order() {
        let mut times = [0, 0, 0, 0, 2, 2].map(|s| s * NS_PER_S);
        spread(&mut times, 0);
        let quarters = [0, 1, 2, 3, 8, 10].map(|quarter| quarter * NS_PER_S / 4);
        assert_eq!(times, quarters);
        let mut rest = [2, 2].map(|s| s * NS_PER_S);
        spread(&mut rest, times[5]);
        assert_eq!(rest, [times[5], times[5]], "what was sent is not overtaken");
    }

    #[test]
    fn times_with_fractions_of_a_second_are_unchanged() {
        let mut times = [5, 5, 9];
        spread(&mut times, 0);
        assert_eq!(times, [5, 5, 9]);
    }
}
