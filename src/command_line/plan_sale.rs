//! Writes the sale of a plan as workloads, beside the plan's page.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::{fit, terminal};
use crate::prediction::sizing::plan::Planned;
use crate::prediction::workload_writer::{Prediction, SALE_FILE, SMALL_SALE_FILE, Traffic};

/// Writes the workloads into `folder`, and returns their paths. If the sale is too large for one, a warning says so.
pub(super) fn write(planned: &Planned, folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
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
pub(super) fn put_aside(folder: &Path) -> anyhow::Result<()> {
    let mut names = [SALE_FILE, SMALL_SALE_FILE].into_iter();
    Ok(names.try_for_each(|name| save(&folder.join(name), None))?)
}

/// Writes `text` to `path`. Another file there gets a new name, because somebody may have edited it. That also happens without a
/// `text`, so that the file is not taken for that of this plan.
fn save(path: &Path, text: Option<&str>) -> std::io::Result<()> {
    let exists = |path: &Path| fs::symlink_metadata(path).is_ok();
    if exists(path) {
        if text.is_some() && fs::read_to_string(path).ok().as_deref() == text {
            return Ok(());
        }
        let mut names = (1..).map(|number| path.with_extension(format!("old-{number}.yaml")));
        let old = names.find(|old| !exists(old)).unwrap_or_default();
        fs::rename(path, &old)?;
        let [path, old] = [path, &old].map(Path::display);
        terminal::warning(&format!("{path} already existed and was renamed to {old}"));
    }
    text.map_or(Ok(()), |text| fit::create(path, text))
}
