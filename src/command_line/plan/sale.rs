//! Writes the sale of a plan as workloads, beside the plan's page.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use crate::command_line::terminal;
use cachebench_files::own_files::set_aside;
use cachebench_files::write::write_file;
use cachebench_planning::workload_writer::{Prediction, SALE_FILE, SMALL_SALE_FILE, Traffic};
use cachebench_sizing::order::plan::Planned;

/// Writes the workloads into `folder`, and returns their paths. If the sale is too large for one, a warning says so.
pub(crate) fn write(planned: &Planned, folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let (traffic, prediction) = (Traffic::sale_of(planned), Prediction::of(planned));
    let mut written = Vec::new();
    for (name, text) in [
        (SALE_FILE, traffic.sale(prediction)),
        (SMALL_SALE_FILE, traffic.small_sale(prediction)),
    ] {
        let path = folder.join(name);
        let saved = save(&path, text.as_deref().ok());
        saved.with_context(|| {
            format!(
                "cannot write {}; name another folder with --out",
                path.display()
            )
        })?;
        match text {
            Ok(_) => written.push(path),
            Err(error) => terminal::warning(&format!("{name} was not written, because {error}")),
        }
    }
    Ok(written)
}

/// Renames the workloads of an earlier plan in `folder`, which do not belong to a page without an order.
pub(crate) fn put_aside(folder: &Path) -> anyhow::Result<()> {
    let mut names = [SALE_FILE, SMALL_SALE_FILE].into_iter();
    Ok(names.try_for_each(|name| save(&folder.join(name), None))?)
}

/// Without a `text`, a file at `path` is renamed, so that it is not taken for that of this plan.
fn save(path: &Path, text: Option<&str>) -> io::Result<()> {
    match text {
        Some(text) => write_file(path, |out| out.write_all(text.as_bytes()))
            .map(drop)
            .map_err(|error| error.source),
        None if path.is_file() => set_aside(path, "is not part of this plan"),
        None => Ok(()),
    }
}
