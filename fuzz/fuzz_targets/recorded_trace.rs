//! libFuzzer's way into [`cachebench_fuzz::recorded_trace`].

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| cachebench_fuzz::recorded_trace(data));
