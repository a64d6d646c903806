//! The servers of the shop: PostgreSQL on the first host, Valkey or Redis on the second one, and on each host nginx
//! with TLS before the application.

use crate::{
    fleet::{Fleet, path_to_string},
    web::nginx,
    world::{namespace::Namespace, process::Process, tools},
};
use anyhow::{Context, bail};
use netguard_testkit::servers::proxies;
use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

/// The shop's web application, and the program that creates its tables.
const PROGRAMS: [(&str, &str); 2] = [
    ("shop.py", include_str!("../../demo/shop/shop.py")),
    ("prepare.py", include_str!("../../demo/shop/prepare.py")),
];
const DATABASE_PORT: u16 = 5432;
const CACHE_PORT: u16 = 6379;
const APPLICATION_PORT: u16 = 8000;
const START_DEADLINE: Duration = Duration::from_secs(60);
/// Debian's interpreter, which finds the modules of Debian's packages.
const PYTHON: &str = "/usr/bin/python3";

/// The running servers. Dropping it stops them.
#[derive(Debug)]
pub(super) struct Servers {
    processes: Vec<Process>,
}

impl Servers {
    /// Starts all servers, and creates this number of customers' accounts.
    pub(super) async fn start(
        fleet: &Fleet,
        scratch: &Path,
        customers: u32,
        netguard: &[String],
    ) -> anyhow::Result<Self> {
        let [database_host, cache_host, ..] = fleet.hosts.as_slice() else {
            bail!("the shop needs two hosts")
        };
        let directory = scratch.join("shop");
        fs::create_dir(&directory)?;
        let (hook, _) = proxies::nginx_lines(netguard, &directory)?;
        for (name, text) in PROGRAMS {
            fs::write(directory.join(name), text)?;
        }
        // The database can only be reached in the lab's network, and each run has a new password.
        let password = uuid::Uuid::new_v4().simple().to_string();
        let database = start_database(&database_host.namespace, &directory, &password).await?;
        let cache = start_cache(&cache_host.namespace, &directory, &password).await?;
        let addresses = [
            "PYTHONDONTWRITEBYTECODE=1".to_owned(),
            format!(
                "SHOP_DATABASE=postgresql://shop:{password}@{}/postgres",
                database_host.namespace.address()
            ),
            format!("SHOP_CACHE=redis://:{password}@{}/0", cache_host.namespace.address()),
        ];
        let prepare = [PYTHON, &path_to_string(&directory.join("prepare.py"))?, &customers.to_string()];
        let prepare: Vec<&str> = addresses.iter().map(String::as_str).chain(prepare).collect();
        database_host.namespace.run("env", &prepare).context("the tables of the shop cannot be created")?;

        let mut processes = vec![database, cache];
        for host in &fleet.hosts {
            processes.push(start_application(&host.namespace, host.number, &directory, &addresses).await?);
            processes.push(nginx::start_with(&host.files, proxies::LUA_MODULES, &hook, &website()).await?);
        }
        // The database is the last one to stop, since it waits for its clients.
        processes.reverse();
        Ok(Self { processes })
    }

    /// Fails if a server has ended.
    pub(super) fn check(&mut self) -> anyhow::Result<()> {
        self.processes.iter_mut().try_for_each(Process::check)
    }
}

fn website() -> String {
    format!(
        "location / {{ proxy_pass http://127.0.0.1:{APPLICATION_PORT}; proxy_set_header Host $host; \
         proxy_http_version 1.1; proxy_set_header Connection ''; }}"
    )
}

/// Creates a database and starts PostgreSQL, which refuses to run as root.
async fn start_database(host: &Namespace, directory: &Path, password: &str) -> anyhow::Result<Process> {
    let programs = database_programs()?;
    let (data, password_file) = (directory.join("database"), directory.join("database-password"));
    fs::create_dir(&data)?;
    fs::write(&password_file, password)?;
    host.run("chown", &["postgres", &path_to_string(&data)?, &path_to_string(&password_file)?])?;
    let as_postgres = |program: &str, arguments: &[&str]| -> anyhow::Result<Vec<String>> {
        let user = ["--reuid", "postgres", "--regid", "postgres", "--init-groups", "--pdeathsig", "KILL"];
        let program = path_to_string(&programs.join(program))?;
        let command = user.into_iter().chain([program.as_str()]).chain(arguments.iter().copied());
        Ok(command.map(str::to_owned).collect())
    };
    let data = path_to_string(&data)?;
    let password_file = format!("--pwfile={}", path_to_string(&password_file)?);
    let initialise = as_postgres(
        "initdb",
        &["-D", &data, "-U", "shop", "--auth=scram-sha-256", &password_file, "--locale=C", "--encoding=UTF8"],
    )?;
    host.run("setpriv", &initialise.iter().map(String::as_str).collect::<Vec<_>>())?;
    // Connections from other hosts also need a password. The data is not needed after the demonstration, so it is
    // not synced to the disk.
    let access = format!("{data}/pg_hba.conf");
    fs::write(&access, "host all all 0.0.0.0/0 scram-sha-256\n")
        .with_context(|| format!("cannot write {access}"))?;
    let settings = ["-c", "listen_addresses=*", "-c", "unix_socket_directories=", "-c", "fsync=off"];
    let start = as_postgres("postgres", &[&["-D", data.as_str()], &settings[..]].concat())?;
    let mut database = Process::start(host, directory, "postgres", "setpriv", &start)?;
    database.wait_until(START_DEADLINE, "PostgreSQL listens", || host.listens(DATABASE_PORT)).await?;
    Ok(database)
}

/// Returns the directory of the newest PostgreSQL. Debian has one for each version.
fn database_programs() -> anyhow::Result<PathBuf> {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().filter_map(Result::ok);
    let programs = versions.map(|version| version.path().join("bin"));
    programs
        .filter(|directory| directory.join("postgres").is_file())
        .max()
        .context("PostgreSQL is missing: run scripts/setup/install-shop.sh")
}

async fn start_cache(host: &Namespace, directory: &Path, password: &str) -> anyhow::Result<Process> {
    let program = ["valkey-server", "redis-server"].into_iter().find(|name| tools::find(name).is_some());
    let program =
        program.context("neither Valkey nor Redis is installed: run scripts/setup/install-shop.sh")?;
    let port = CACHE_PORT.to_string();
    let arguments = ["--bind", "0.0.0.0", "--port", &port, "--requirepass", password, "--save", ""];
    let mut cache = Process::start(host, directory, "cache", program, &arguments)?;
    cache.wait_until(START_DEADLINE, "the cache listens", || host.listens(CACHE_PORT)).await?;
    Ok(cache)
}

async fn start_application(
    host: &Namespace,
    number: usize,
    directory: &Path,
    environment: &[String],
) -> anyhow::Result<Process> {
    let (code, listen) = (path_to_string(directory)?, format!("127.0.0.1:{APPLICATION_PORT}"));
    let gunicorn =
        ["gunicorn", "--chdir", &code, "--bind", &listen, "--workers", "1", "--threads", "8", "shop:app"];
    let arguments: Vec<&str> = environment.iter().map(String::as_str).chain(gunicorn).collect();
    let mut application =
        Process::start(host, directory, &format!("application-{number}"), "env", &arguments)?;
    application.wait_until(START_DEADLINE, "the shop listens", || host.listens(APPLICATION_PORT)).await?;
    Ok(application)
}
