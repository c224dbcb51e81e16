//! Tests every kind of page in a browser, on a desktop and on a phone: its layout, and the controls of all its plots. Skipped if
//! chromium is not installed. One browser opens all pages, because its start costs more than the checks.

mod browser;

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use self::browser::Browser;

/// A workload with many kinds of plots, and with markup in its names.
const EVERYTHING: &str = "
question: Is <b>every</b> plot there?
name: '</svg><img src=x onerror=alert(1)>'
keys: { count: 1000 }
values: { fixed: 1kb }
compare: { maxmemory-policy: [allkeys-lru, allkeys-lfu] }
target: { embedded: { memory-like: none, maxmemory: 800kb } }
phases:
  - save: { keys: 0..500 }
  - mix: { rate: { from: 500/s, to: 2k/s, over: 500ms }, operations: { get: 80%, set: 20% }, keys: { zipfian: {} } }
  - flood: { keys: 500..1000 }
survival: { groups: { early: 0..500, late: 500..1000 } }
expect: [ save.errors == 0 ]
";

/// A cluster that loses the keys of a master.
const CLUSTER: &str = "
target: { embedded-cluster: { masters: 3, cluster-node-timeout: 2000 } }
keys: { count: 500 }
values: { fixed: 50b }
phases:
  - save: { keys: all }
  - mix: { for: 1s, rate: 500/s, clients: 4, operations: get, keys: { zipfian: {} } }
events: [ { phase: mix, at: 300ms, restart: master 2 } ]
";

const SMALL: &str = "
keys: { count: 100 }
phases: [ save: { keys: all }, mix: { count: 50, operations: get, keys: { zipfian: {} } } ]
";

/// Each page with the command that writes it.
const PAGES: [(&str, &str); 8] = [
    (
        "everything/report.html",
        "run everything.yaml --quiet --out everything",
    ),
    (
        "cluster/report.html",
        "run cluster.yaml --quiet --out cluster",
    ),
    ("runs/a/report.html", "run small.yaml --quiet --out runs/a"),
    ("runs/trend.html", "trend runs --metric mix.p99"),
    (
        "compared/compare.html",
        "compare runs/a runs/b --out compared",
    ),
    (
        "simulated/report.html",
        "simulate keys.csv --policy lru,belady --capacity 10,20,40,80 --out simulated",
    ),
    (
        "planned/plan.html",
        "plan keys.csv --traffic 4x --rate 20k/s --database-limit 30k/s --out planned",
    ),
    (
        "gated/gate.html",
        "gate small.yaml --quiet --baseline embedded --candidate embedded --out gated --slice 1ms --pair 4ms --warm-up 3ms --time-limit 10s --metric throughput --metric mean --tolerance throughput=99% --tolerance mean=1s",
    ),
];

fn cachebench(folder: &Path, line: &str) {
    crate::common::wait::limit_blocking();
    let mut command = Command::new(env!("CARGO_BIN_EXE_cachebench"));
    let command = command.current_dir(folder).args(line.split(' '));
    let output = command.env_remove("GITHUB_STEP_SUMMARY").output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{line}: {said}");
}

fn write_pages(folder: &Path) {
    let keys: Vec<String> = (1..4000_u32)
        .map(|at| {
            format!(
                "{},key:{},8,90000,1,get,0",
                at / 10,
                at * 7919 % (1 + at % 200)
            )
        })
        .collect();
    let files = [
        ("everything.yaml", EVERYTHING),
        ("cluster.yaml", CLUSTER),
        ("small.yaml", SMALL),
        ("keys.csv", &keys.join("\n")),
    ];
    for (name, text) in files {
        fs::write(folder.join(name), text).unwrap();
    }
    cachebench(folder, "run small.yaml --quiet --out runs/b");
    for (_, line) in PAGES {
        cachebench(folder, line);
    }
}

fn open(browser: &mut Browser, page: &Path) {
    browser.resize(1280);
    browser.open(page);
    browser.evaluate(include_str!("page/probe.js"));
}

fn plots(browser: &mut Browser) -> Vec<String> {
    serde_json::from_value(browser.evaluate("probe.all('figure').map((figure) => figure.id)"))
        .unwrap()
}

fn place_of_values(browser: &mut Browser, plot: &str) -> [f64; 2] {
    serde_json::from_value(browser.evaluate(&format!("probe.aim('{plot}')"))).unwrap()
}

#[test]
fn every_page_works_in_a_browser() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let Some(mut browser) = Browser::start(folder) else {
        return;
    };
    write_pages(folder);
    for (page, _) in PAGES {
        open(&mut browser, &folder.join(page));
        check_layout_and_values(&mut browser, page);
    }
    open(&mut browser, &folder.join("cluster/report.html"));
    assert_eq!(plots(&mut browser)[0], "timeline");
    let rows = fs::read_to_string(folder.join("cluster/lost_writes.csv")).unwrap();
    let lost = rows.lines().skip(1);
    assert!(lost.clone().count() > 100 && lost.clone().all(|row| row.ends_with(",nothing,")));
    check_time_axes(&mut browser, &folder.join("cluster"));
    check_rescaling(&mut browser, folder);
    open(&mut browser, &folder.join("everything/report.html"));
    check_links(&mut browser);
    check_copy(&mut browser, "| allkeys-lfu |");
    // As on a server without HTTPS.
    open(&mut browser, &folder.join("runs/a/report.html"));
    browser.evaluate("delete Navigator.prototype.clipboard");
    check_copy(&mut browser, "| throughput |");
    open(&mut browser, &folder.join("simulated/report.html"));
    check_switches_and_downloads(&mut browser, folder);
    assert_eq!(browser.complaints(), [&Value::Null; 0]);
}

fn check_layout_and_values(browser: &mut Browser, page: &str) {
    let end =
        browser.evaluate("document.querySelector('header .wide').getBoundingClientRect().bottom");
    assert!(
        end.as_f64().unwrap() <= 1000.0,
        "{page}: the plot ends at {end}"
    );
    browser.evaluate("probe.all('details').forEach((fold) => fold.open = true)");
    let plots = plots(browser);
    assert_eq!(
        browser.evaluate("probe.all('figure .tools button').length"),
        2 * plots.len()
    );
    for (width, point) in [
        (1280, Browser::hover as fn(&mut Browser, _)),
        (390, Browser::touch),
    ] {
        browser.resize(width);
        assert_eq!(
            browser.evaluate("probe.flaws()"),
            json!([]),
            "{page} at {width}"
        );
        for plot in &plots {
            let place = place_of_values(browser, plot);
            point(browser, place);
            let tip = browser.evaluate(&format!(
                "{{ const box = document.querySelector('#{plot} .tip')?.getBoundingClientRect();
                   [probe.tip().length >= 3, box?.left >= 0 && box?.right <= innerWidth] }}"
            ));
            assert_eq!(tip, json!([true, true]), "{plot} of {page} at {width}");
        }
    }
}

fn check_time_axes(browser: &mut Browser, results: &Path) {
    browser.evaluate("probe.all('details').forEach((fold) => fold.open = true)");
    let others = "probe.picture('latency_over_time').innerHTML";
    let whole = browser.evaluate(others);
    let [middle, end]: [[f64; 2]; 2] = serde_json::from_value(
        browser.evaluate("[0.5, 1].map((share) => probe.across('timeline', share))"),
    )
    .unwrap();
    browser.hover(middle);
    assert_eq!(
        browser.evaluate("probe.all('#latency_over_time .rule').length"),
        1
    );
    browser.drag(middle, end);
    let first_s = browser.evaluate("parseFloat(probe.ticks('latency_over_time', 'middle')[0])");
    assert!(first_s.as_f64().unwrap() >= 0.45, "{first_s}");
    browser.click("document.querySelector('#timeline .time button')");
    assert_eq!(browser.evaluate(others), whole);

    browser.evaluate(
        "Object.assign(document.querySelector('.time select'), { value: 'UTC' }).onchange()",
    );
    let [x, y]: [f64; 2] =
        serde_json::from_value(browser.evaluate("probe.across('timeline', 1)")).unwrap();
    browser.hover([x + 2.0, y]);
    let recording = cachebench_stored::read::read(results).unwrap();
    let repetition = &recording.variants[0].repetitions[0];
    let last = &repetition.phases[1];
    let ended = recording.started_at.parse::<jiff::Timestamp>().unwrap()
        + jiff::SignedDuration::from_secs_f64(
            repetition.started_s + last.started_s + last.elapsed_s,
        );
    let shown =
        browser.evaluate("probe.tip()[probe.tip().indexOf('time of day') + 1].split(' ')[0]");
    let shown: jiff::Timestamp = format!("{}T{}Z", ended.strftime("%F"), shown.as_str().unwrap())
        .parse()
        .unwrap();
    assert!(
        shown.duration_since(ended).abs().as_millis() <= 2,
        "{shown} and {ended}"
    );
}

fn check_rescaling(browser: &mut Browser, folder: &Path) {
    cachebench(
        folder,
        "run small.yaml --quiet --values 1kb,100kb --out sizes",
    );
    open(browser, &folder.join("sizes/report.html"));
    browser.evaluate("probe.all('details').forEach((fold) => fold.open = true)");
    let has_mib = "probe.ticks('memory', 'end').some((label) => label.endsWith('MiB'))";
    assert_eq!(browser.evaluate(has_mib), true);
    browser.click("probe.all('[data-ink]', probe.picture('memory'))[1]");
    assert_eq!(browser.evaluate(has_mib), false);
}

fn check_copy(browser: &mut Browser, row: &str) {
    let button = "document.querySelector('.copy')";
    browser.evaluate(&format!(
        "void (window.copied = new Promise((done) => new MutationObserver(() => done({button}.textContent)).observe({button}, {{ childList: true }})))"
    ));
    browser.click(button);
    assert_eq!(browser.evaluate("copied"), "Copied");
    let text = browser.paste();
    assert!(text.starts_with("### ") && text.contains(row), "{text}");
    assert_eq!(text.matches("\n| --- ").count(), 1, "{text}");
}

fn check_links(browser: &mut Browser) {
    assert_eq!(
        browser.evaluate("document.querySelector('h1').textContent"),
        "Is <b>every</b> plot there?"
    );
    assert_eq!(browser.evaluate("probe.all('img').length"), 0);
    for target in ["memory", "expectations"] {
        let content = format!("document.querySelector('#{target} :is(.wide, .checks)')");
        assert_eq!(
            browser.evaluate(&format!("{content}.checkVisibility()")),
            false,
            "{target}"
        );
        browser.click(&format!(
            "document.querySelector('nav [href=\"#{target}\"]')"
        ));
        let is_seen = format!(
            "{content}.checkVisibility() && {content}.getBoundingClientRect().bottom <= innerHeight"
        );
        browser.evaluate(&format!(
            "new Promise((done) => {{ const look = () => ({is_seen}) ? done() : requestAnimationFrame(look); look() }})"
        ));
    }
    browser.click("document.querySelector('nav button')");
    assert_eq!(
        browser.evaluate("probe.all('.fold').every((fold) => fold.open)"),
        true
    );
}

/// The values at the pointer are those of the recording, without a hidden series, which is not downloaded either.
fn check_switches_and_downloads(browser: &mut Browser, folder: &Path) {
    const PLOT: &str = "hit_ratio_by_size";
    assert_eq!(plots(browser)[0], PLOT);
    let recording = cachebench_stored::read::read(&folder.join("simulated")).unwrap();
    let hit_ratio = |policy: &str| {
        let mut variants = recording.variants.iter().rev();
        let variant = variants.find(|one| one.label.contains(policy)).unwrap();
        let phase = &variant.repetitions[0].phases[0];
        cachebench_model::stats::format::percent(
            phase.hits as f64 / (phase.hits + phase.misses) as f64,
        )
    };
    let tip = |browser: &mut Browser| {
        let place = place_of_values(browser, PLOT);
        browser.hover(place);
        browser.evaluate("probe.tip()")
    };
    let both = json!([
        "80 keys",
        "belady",
        hit_ratio("belady"),
        "lru",
        hit_ratio("lru")
    ]);
    assert_eq!(tip(browser), both);
    let switch = format!(
        "probe.all('[data-ink]', probe.picture('{PLOT}')).find((one) => one.textContent.trim() == 'belady')"
    );
    let line = format!(
        "probe.picture('{PLOT}').querySelector(`polyline[stroke=\"${{{switch}.dataset.ink}}\"]`)"
    );
    browser.click(&switch);
    assert_eq!(
        browser.evaluate(&format!("getComputedStyle({line}).display")),
        "none"
    );
    assert_eq!(tip(browser), json!(["80 keys", "lru", hit_ratio("lru")]));

    let button = |number: u8| format!("probe.all('#{PLOT} button')[{number}]");
    let svg = String::from_utf8(browser.download(&button(0), "hit_ratio_by_size.svg")).unwrap();
    assert!(svg.contains(">Hit ratio by cache size</text>") && svg.contains("display: none"));
    let png = browser.download(&button(1), "hit_ratio_by_size.png");
    assert!(
        png.starts_with(b"\x89PNG") && png.len() > 20_000,
        "{} bytes",
        png.len()
    );
    assert_eq!(png[16..20], 1800_u32.to_be_bytes(), "its width");

    browser.evaluate(&format!("{switch}.focus()"));
    browser.press("Enter");
    assert_eq!(tip(browser), both);
    browser.open(&folder.join("downloads/hit_ratio_by_size.svg"));
    let parsed =
        "[document.documentElement.tagName, document.querySelectorAll('parsererror').length]";
    assert_eq!(browser.evaluate(parsed), json!(["svg", 0]));
}
