//! Uses the crate by the paths that its items had before they were moved or renamed.

#[allow(unused_imports, reason = "the check is that each path exists")]
mod every_path {
    use cachebench::drive::access::{Access as _, Greeting as _, Peer as _};
    use cachebench::drive::cluster::{Map as _, Met as _, Shards as _};
    use cachebench::drive::encode::{Encoder as _, RequestKeys as _, append_command as _};
    use cachebench::drive::ledger::{Ledger as _, Promise as _, version as _};
    use cachebench::drive::pace::{Schedule as _, Waiter as _, nanoseconds as _};
    use cachebench::drive::replay::Replaying as _;
    use cachebench::drive::resp::{
        LINE_LIMIT as _, Malformed as _, Reply as _, Scanner as _, Step as _,
    };
    use cachebench::drive::spectrum::Spectrum as _;
    use cachebench::drive::stream::Stream as _;
    use cachebench::drive::tally::{
        Counts as _, Latencies as _, Measured as _, MeasuredKind as _, Tally as _,
    };
    use cachebench::drive::timeline::{Interval as _, Intervals as _, Timeline as _};
    use cachebench::drive::tls::{Connector as _, Encrypted as _};
    use cachebench::drive::touch::{Touch as _, Touches as _};
    use cachebench::drive::{
        Access as _, Advance as _, Driven as _, Fault as _, Found as _, Heard as _, Interrupt as _,
        Job as _, Known as _, Limits as _, Published as _, Redraw as _, Replaying as _, Turn as _,
        Turns as _, dial as _, drive as _, drive_together as _, read_back as _, sweep as _,
    };
    use cachebench::gate::exact::why_not_exact as _;
    use cachebench::gate::identity::{
        Aspect as _, Difference as _, differences as _, is_same_endpoint as _, matching_cells as _,
        plan_differences as _,
    };
    use cachebench::gate::merge as _;
    use cachebench::gate::merge::merge as _;
    use cachebench::gate::pairs::{
        ALPHA as _, Compared as _, Decision as _, Figures as _, LOOKS as _, Metric as _, Pair as _,
        Verdict as _, decide as _, next_look as _,
    };
    use cachebench::plot::insertion::draw as _;
    use cachebench::plot::last_access::draw as _;
    use cachebench::plot::pairs::draw as _;
    use cachebench::plot::spectrum::draw as _;
    use cachebench::recording::keys::{
        Damaged as _, pack_bits as _, pack_numbers as _, unpack_bits as _, unpack_numbers as _,
    };
    use cachebench::recording::losses::{Instead as _, LostWrite as _, list as _};
    use cachebench::recording::model::CellRecord as _;
    use cachebench::report::figures::CellFigures as _;
    use cachebench::runner::contest::{Contest as _, Course as _, Timing as _, contest as _};
    use cachebench::runner::{
        Advance as _, Extent as _, Ignore as _, Interrupt as _, Spectrum as _, contest as _,
    };
    use cachebench::stats::human::{
        bytes as _, change as _, count as _, percent as _, seconds as _, short as _,
    };
    use cachebench::stats::pool::pool as _;
    use cachebench::survival::lost::{judge as _, promised as _};
    use cachebench::target::capacity::{Calibration as _, calibrate as _, directives as _};
    use cachebench::target::control::{Control as _, Info as _};
    use cachebench::target::{
        Control as _, Hand as _, Info as _, Running as _, TargetError as _, Wait as _, Watch as _,
        endpoint as _, name as _, permit as _,
    };
    use cachebench::trace::spread as _;
    use cachebench::trace::spread::spread as _;
    use cachebench::traffic::alias::Alias as _;
    use cachebench::traffic::arrival::Arrivals as _;
    use cachebench::traffic::census::{Census as _, census as _};
    use cachebench::traffic::gaussian::Gaussian as _;
    use cachebench::traffic::ideal::{
        Cache as _, Ideal as _, Made as _, REQUESTS_MAX as _, Use as _, ideal as _,
    };
    use cachebench::traffic::key::{
        NumberedText as _, append_decimal as _, decimal_digits as _, write_over_zeros as _,
    };
    use cachebench::traffic::lifetime::Lifetimes as _;
    use cachebench::traffic::names::KeyNames as _;
    use cachebench::traffic::newest::Newest as _;
    use cachebench::traffic::popularity::Popularity as _;
    use cachebench::traffic::scatter::Scatter as _;
    use cachebench::traffic::seal::{
        SEAL_BYTES as _, STEP_NS as _, Seal as _, Verifier as _, seal as _,
    };
    use cachebench::traffic::sequential::Sequential as _;
    use cachebench::traffic::size::Sizes as _;
    use cachebench::traffic::spaces::Spaces as _;
    use cachebench::traffic::staircase::Staircase as _;
    use cachebench::traffic::stream::{Stream as _, below as _, derive as _, mix as _};
    use cachebench::traffic::uniform::Uniform as _;
    use cachebench::traffic::value::ValueSource as _;
    use cachebench::traffic::ycsb::YcsbZipfian as _;
    use cachebench::traffic::zipfian::Zipfian as _;
    use cachebench::traffic::{
        Lifetimes as _, Scatter as _, ValueSource as _, census as _, ideal as _, seal as _,
        share_of as _,
    };
    use cachebench::workload::criteria::{
        Tolerance as _, Tolerated as _, demand as _, length as _, metric as _, objective as _,
        tolerance as _,
    };
    use cachebench::workload::limits::CELLS as _;
    use cachebench::workload::plan::{
        Bar as _, Cell as _, Deed as _, Filler as _, Follow as _, Order as _, Pace as _, Part as _,
        Piece as _, Stretch as _, TraceSource as _, Until as _, When as _, Word as _,
        effect_of as _,
    };
    use cachebench::workload::{Place as _, advice as _};
}

#[test]
fn a_workload_runs_with_the_old_names() {
    use cachebench::recording::keys::unpack_bits;
    use cachebench::recording::model::CellRecord;
    use cachebench::runner::{Ignore, Interrupt, run};

    let yaml = "{ keys: { count: 3 }, phases: [ save: { keys: 0..2 } ], survival: {} }";
    let plan = cachebench::workload::parse(yaml).unwrap();
    let recording = run(&plan, Vec::new(), &mut Ignore, &Interrupt::new()).unwrap();
    let cell: &CellRecord = &recording.variants[0];
    let survival = cell.repetitions[0].survival.as_ref().unwrap();
    assert_eq!(
        unpack_bits(&survival.present_bits, 3),
        Ok(vec![true, true, false])
    );
}
