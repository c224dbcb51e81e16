//! What psql knows beside a connection string: environment variables, the service file and the password file.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use cachebench_support::input::{decode, decode_start};
use cachebench_support::mask;
use cachebench_support::url::libpq::Settings;

/// The environment variables that concern connections to PostgreSQL.
#[derive(Debug, Default)]
pub(super) struct Environment(BTreeMap<String, String>);

static OF_PROCESS: OnceLock<Environment> = OnceLock::new();

/// Lets all connections to the user's PostgreSQL take their defaults from these environment variables, as psql does.
pub fn use_environment(variables: impl Iterator<Item = (String, String)>) {
    OF_PROCESS.get_or_init(|| Environment::of(variables));
}

impl Environment {
    pub(super) fn of(variables: impl Iterator<Item = (String, String)>) -> Self {
        let is_used = |name: &str| name.starts_with("PG") || ["HOME", "USER"].contains(&name);
        Self(variables.filter(|(name, _)| is_used(name)).collect())
    }

    /// The variables given to [`use_environment`], or none.
    pub(super) fn of_process() -> &'static Self {
        static EMPTY: Environment = Environment(BTreeMap::new());
        OF_PROCESS.get().unwrap_or(&EMPTY)
    }

    /// Adds what `settings` leaves open: first from its service, then from the variables.
    pub(super) fn complete(&self, settings: &mut Settings) -> Result<(), String> {
        let service = settings.get("service").or(self.get("PGSERVICE"));
        if let Some(service) = service.map(str::to_owned) {
            self.add_service(&service, settings)?;
        }
        settings.add_environment(&self.0)
    }

    /// The name under which this process's user is known to the system.
    pub(super) fn system_user(&self) -> Option<String> {
        // Containers often lack the variable.
        let listed = || {
            let id = rustix::process::geteuid().as_raw();
            let users = fs::read_to_string("/etc/passwd").ok()?;
            users.lines().find_map(|line| {
                let mut fields = line.split(':');
                let name = fields.next()?;
                (fields.nth(1)?.parse() == Ok(id)).then(|| name.to_owned())
            })
        };
        self.get("USER").map(str::to_owned).or_else(listed)
    }

    /// The file in the setting `name`, or else the file `default` in the home folder if it exists.
    pub(super) fn file(&self, settings: &Settings, name: &str, default: &str) -> Option<PathBuf> {
        let named = settings.get(name).map(PathBuf::from);
        named.or_else(|| self.in_home(default).filter(|file| file.exists()))
    }

    fn get(&self, name: &str) -> Option<&str> {
        let value = self.0.get(name).map(String::as_str);
        value.filter(|value| !value.is_empty())
    }

    fn in_home(&self, name: &str) -> Option<PathBuf> {
        Some(Path::new(self.get("HOME")?).join(name))
    }

    fn add_service(&self, service: &str, settings: &mut Settings) -> Result<(), String> {
        let own = self.get("PGSERVICEFILE").map(PathBuf::from);
        let own = own.or_else(|| self.in_home(".pg_service.conf"));
        let shared = self.get("PGSYSCONFDIR").unwrap_or("/etc/postgresql-common");
        let heading = format!("[{service}]");
        for file in own
            .into_iter()
            .chain([Path::new(shared).join("pg_service.conf")])
        {
            let bytes = fs::read(&file).unwrap_or_default();
            let text = decode(&bytes).map_err(|why| format!("{}: {why}", file.display()))?;
            let mut lines = text.lines().map(str::trim);
            if !lines.any(|line| line == heading) {
                continue;
            }
            let lines = lines.take_while(|line| !line.starts_with('['));
            let lines = lines.filter(|line| !line.starts_with('#'));
            for (name, value) in lines.filter_map(|line| line.split_once('=')) {
                let set = settings.set_default(name, value);
                set.map_err(|why| format!("{}: {why}", file.display()))?;
            }
            return Ok(());
        }
        Err(format!(
            "the service `{service}` of the database is not defined; add it to ~/.pg_service.conf, or name its file in PGSERVICEFILE"
        ))
    }
}

/// Looks up the password for a host, a port, a database and a user in a file such as `~/.pgpass`. Like psql, it ignores
/// a file that other users may read.
pub(super) fn stored_password(file: &Path, wanted: [&str; 4]) -> Option<String> {
    let metadata = fs::metadata(file).ok()?;
    if !metadata.is_file() || metadata.permissions().mode() & 0o077 != 0 {
        return None;
    }
    // A comment in another encoding must not hide the passwords.
    let bytes = fs::read(file).ok()?;
    let text = decode_start(&bytes)?;
    let password = text.lines().find_map(|line| {
        let fields = fields(line);
        let mut pairs = fields.iter().zip(wanted);
        let matches = pairs.all(|(field, wanted)| field == "*" || field == wanted);
        fields.get(4).filter(|_| matches).cloned()
    })?;
    mask::remember(&password);
    Some(password)
}

/// Splits a line of a password file at the colons that no backslash precedes.
fn fields(line: &str) -> Vec<String> {
    let (mut fields, mut field) = (Vec::new(), String::new());
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => field.extend(letters.next()),
            ':' => fields.push(std::mem::take(&mut field)),
            _ => field.push(letter),
        }
    }
    fields.push(field);
    fields
}
