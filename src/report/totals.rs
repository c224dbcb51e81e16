//! The sections about bytes, transactions and new connections.

use super::document::{Section, TableOf};
use super::headline::Headline;
use super::phase_rows;
use cachebench_model::plan::metric::PhaseMeasure::{
    self, AbortRatio, Aborts, ByteMissRatio, BytesReceived, BytesReceivedPerSecond, BytesSent,
    BytesSentPerSecond, ConnectPercentile, Connections, HitRatio, TlsHandshakePercentile,
    Transactions,
};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::topic::Topic;

const BYTES: &str = "Commands and replies, without the bytes that TLS and TCP add. Byte miss ratio: the size of the values that GET and \
    MGET did not find, divided by that of all values that they requested.";
const TRANSACTIONS: &str = "Aborted: a watched key had changed, so EXEC executed nothing. An abort is no error, and the reads in it are \
    neither hits nor misses.";
const CONNECTIONS: &str = "The time until a new connection was ready includes the TLS handshake and the login. Every handshake is a full \
    one, without session resumption.";

/// The terminal shows the byte miss ratio if it differs from the miss ratio by more than this.
const DIFFERENCE_MIN: f64 = 0.005;

struct Row<'a> {
    variant: &'a VariantRecord,
    phase: &'a str,
    is_alone: bool,
}

impl Row<'_> {
    fn value(&self, measure: PhaseMeasure) -> Option<f64> {
        Scope::phase(self.phase).metric(measure).value(self.variant)
    }

    fn text(&self, measure: PhaseMeasure) -> Option<String> {
        Some(measure.definition().unit.format(self.value(measure)?))
    }

    fn place(&self) -> String {
        match self.is_alone {
            true => self.phase.to_owned(),
            false => format!("{} of {}", self.phase, self.variant.label),
        }
    }
}

/// Returns a table with a row for each phase that has one of the `columns`. Columns without any value are left out.
fn table<'a>(
    recording: &'a Recording,
    columns: &[(&'static str, PhaseMeasure)],
) -> TableOf<Row<'a>> {
    let is_alone = recording.variants.len() == 1;
    let rows = phase_rows::names(recording).map(|(variant, phase)| Row {
        variant,
        phase,
        is_alone,
    });
    let has_any = |row: &Row<'_>| {
        columns
            .iter()
            .any(|(_, measure)| row.value(*measure).is_some())
    };
    let rows: Vec<Row<'a>> = rows.filter(has_any).collect();
    let is_known =
        |(_, measure): &&(&str, PhaseMeasure)| rows.iter().any(|row| row.value(*measure).is_some());
    let known: Vec<_> = columns.iter().filter(is_known).copied().collect();
    let table = TableOf::new(rows).by_variant(|row| &row.variant.label);
    let table = table.column(super::document::Column::words("phase"), |row| {
        row.phase.to_owned()
    });
    known.into_iter().fold(table, |table, (title, measure)| {
        table.column(title, |row| row.text(measure))
    })
}

pub(super) fn bytes(recording: &Recording, headline: &Headline) -> Section {
    let columns = [
        ("sent/s", BytesSentPerSecond),
        ("received/s", BytesReceivedPerSecond),
        ("sent", BytesSent),
        ("received", BytesReceived),
        ("byte miss ratio", ByteMissRatio),
    ];
    let sentence = |row: &Row<'_>| {
        // With many variants, the lines would push the answer off the screen.
        if recording.variants.len() > 4 || !headline.phases.iter().any(|name| name == row.phase) {
            return None;
        }
        if headline.topic == Topic::Speed {
            let (sent, received) = (
                row.text(BytesSentPerSecond)?,
                row.text(BytesReceivedPerSecond)?,
            );
            return Some(format!(
                "{}: {sent}/s sent, {received}/s received",
                row.place()
            ));
        }
        let (bytes, reads) = (row.value(ByteMissRatio)?, 1.0 - row.value(HitRatio)?);
        (headline.topic == Topic::HitRatio && (bytes - reads).abs() > DIFFERENCE_MIN).then(|| {
            let [bytes, reads] = [bytes, reads].map(format::percent);
            format!(
                "{}: {reads} of the reads missed, but {bytes} of the bytes",
                row.place()
            )
        })
    };
    let section = Section::new("Bytes").caption(BYTES);
    section
        .with(table(recording, &columns).sentences(sentence))
        .folded_if(headline.topic != Topic::Speed)
}

pub(super) fn transactions(recording: &Recording) -> Section {
    let columns = [
        ("transactions", Transactions),
        ("aborted", Aborts),
        ("abort ratio", AbortRatio),
    ];
    Section::new("Transactions")
        .caption(TRANSACTIONS)
        .with(table(recording, &columns))
}

pub(super) fn connections(recording: &Recording) -> Section {
    let columns = [
        ("new connections", Connections),
        ("ready p50", ConnectPercentile(50.0)),
        ("ready p99", ConnectPercentile(99.0)),
        ("TLS p50", TlsHandshakePercentile(50.0)),
        ("TLS p99", TlsHandshakePercentile(99.0)),
    ];
    Section::new("New connections")
        .caption(CONNECTIONS)
        .with(table(recording, &columns))
}
