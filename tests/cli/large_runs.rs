//! What runs with many keys need: the forms of `survival.csv`, and the memory and disk space that `check` announces.

use std::fs::{self, File};
use std::io::read_to_string;

use crate::tool::{Ending, Place, cachebench};

fn tables(place: &Place) -> Vec<String> {
    let files = fs::read_dir(place.out()).expect("the results").flatten();
    let names = files.map(|file| file.file_name().to_string_lossy().into_owned());
    names.filter(|name| name.contains("survival")).collect()
}

#[test]
fn the_survival_table_is_compressed_or_left_out() {
    let place =
        Place::with("{ keys: { count: 3000 }, phases: [ save: { keys: 0..100 } ], survival: {} }");
    let run = |form: &str| {
        let set = format!("--set=survival.csv={form}");
        Ending::of(place.run().arg(set)).must_be(0, &[]);
        tables(&place)
    };
    let open = |name: &str| File::open(place.out().join(name)).unwrap();
    assert_eq!(run("plain"), ["survival.csv"]);
    let plain = read_to_string(open("survival.csv")).unwrap();
    assert_eq!(plain.lines().count(), 3001);
    let baseline = place.folder().join("baseline.json");
    fs::copy(place.out().join("recording.json"), &baseline).unwrap();

    assert_eq!(run("gzip"), ["survival.csv.gz"]);
    let gzip = flate2::read::GzDecoder::new(open("survival.csv.gz"));
    assert_eq!(read_to_string(gzip).unwrap(), plain);
    assert_eq!(run("zstd"), ["survival.csv.zst"]);
    let zstd = zstd::Decoder::new(open("survival.csv.zst")).unwrap();
    assert_eq!(read_to_string(zstd).unwrap(), plain);

    assert_eq!(run("none"), [""; 0]);
    Ending::of(cachebench().arg("report").arg(place.out())).must_be(0, &[]);
    assert_eq!(tables(&place), [""; 0]);
    // The form of the table does not make it another workload.
    let mut gate = cachebench();
    gate.current_dir(place.folder())
        .arg("gate")
        .arg(place.out());
    Ending::of(gate.arg("--baseline").arg(baseline)).must_be(0, &[]);
}
