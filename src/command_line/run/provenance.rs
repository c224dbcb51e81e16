//! Finds the commit and the branch of a run, in the variables of CI systems or with git.

use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

use cachebench_model::recording::provenance::{BEHAVIOUR, Provenance, is_commit};

/// The variables of a CI system.
struct System {
    /// The commit that the job has checked out. For a pull request, this may be a temporary merge.
    commit: &'static str,
    /// The last commit of the pull request, where it is another one.
    head: fn() -> Option<String>,
    /// The first one with a value counts, so the branch of a pull request comes first.
    branches: &'static [&'static str],
    /// The branch into which a pull request is to be merged.
    target: Option<&'static str>,
    /// The owner of the fork from which a pull request comes.
    fork: fn() -> Option<String>,
    /// The folder of the checkout.
    workspace: &'static str,
}

/// Stands for the owner of a fork if that is unknown.
const SOME_FORK: &str = "fork";

const SYSTEMS: [System; 7] = [
    System {
        commit: "GITHUB_SHA",
        head: github_head,
        branches: &["GITHUB_HEAD_REF", "GITHUB_REF_NAME"],
        target: Some("GITHUB_BASE_REF"),
        fork: github_fork,
        workspace: "GITHUB_WORKSPACE",
    },
    System {
        commit: "CI_COMMIT_SHA",
        head: || variable("CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"),
        branches: &[
            "CI_MERGE_REQUEST_SOURCE_BRANCH_NAME",
            "CI_COMMIT_BRANCH",
            "CI_COMMIT_REF_NAME",
        ],
        target: Some("CI_MERGE_REQUEST_TARGET_BRANCH_NAME"),
        fork: gitlab_fork,
        workspace: "CI_PROJECT_DIR",
    },
    System {
        commit: "BUILD_SOURCEVERSION",
        head: || variable("SYSTEM_PULLREQUEST_SOURCECOMMITID"),
        branches: &["SYSTEM_PULLREQUEST_SOURCEBRANCH", "BUILD_SOURCEBRANCH"],
        target: Some("SYSTEM_PULLREQUEST_TARGETBRANCH"),
        fork: || {
            let is_fork = variable("SYSTEM_PULLREQUEST_ISFORK")?.eq_ignore_ascii_case("true");
            is_fork.then(|| SOME_FORK.to_owned())
        },
        workspace: "BUILD_SOURCESDIRECTORY",
    },
    System {
        commit: "BITBUCKET_COMMIT",
        head: || None,
        branches: &["BITBUCKET_BRANCH"],
        target: Some("BITBUCKET_PR_DESTINATION_BRANCH"),
        fork: || None,
        workspace: "BITBUCKET_CLONE_DIR",
    },
    System {
        commit: "BUILDKITE_COMMIT",
        head: || None,
        branches: &["BUILDKITE_BRANCH"],
        target: Some("BUILDKITE_PULL_REQUEST_BASE_BRANCH"),
        fork: buildkite_fork,
        workspace: "BUILDKITE_BUILD_CHECKOUT_PATH",
    },
    System {
        commit: "CIRCLE_SHA1",
        head: || None,
        branches: &["CIRCLE_BRANCH"],
        target: None,
        fork: || None,
        workspace: "CIRCLE_WORKING_DIRECTORY",
    },
    // Jenkins.
    System {
        commit: "GIT_COMMIT",
        head: || None,
        branches: &["CHANGE_BRANCH", "BRANCH_NAME", "GIT_BRANCH"],
        target: Some("CHANGE_TARGET"),
        fork: || variable("CHANGE_FORK"),
        workspace: "WORKSPACE",
    },
];

/// The provenance of a run that starts now, in the current folder.
pub(crate) fn here() -> Provenance {
    let (git_commit, git_branch) = of_git().unzip();
    let (commit, branch) = match of_ci(git_commit.as_deref()) {
        Some((commit, branch)) => (Some(commit), branch.or(git_branch.flatten())),
        None => (git_commit, git_branch.flatten()),
    };
    let found = Provenance {
        behaviour: Some(BEHAVIOUR),
        commit: variable("CACHEBENCH_COMMIT").or(commit),
        branch: variable("CACHEBENCH_BRANCH").or(branch),
    };
    found.checked()
}

pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// The commit and the branch that the CI system names, unless the job has since put another commit into its workspace.
fn of_ci(checked_out: Option<&str>) -> Option<(String, Option<String>)> {
    let (system, commit) = SYSTEMS.iter().find_map(|system| {
        let commit = variable(system.commit).filter(|commit| is_commit(commit))?;
        Some((system, commit))
    })?;
    let head = (system.head)().unwrap_or_else(|| commit.clone());
    let is_other = |found: &str| !found.starts_with(&commit) && !found.starts_with(&head);
    if checked_out.is_some_and(is_other) && is_inside(system.workspace) {
        return None;
    }
    // With this event of GitHub, a job gets the base branch, unless it checks out the pull request itself.
    let is_on_base =
        variable("GITHUB_EVENT_NAME").is_some_and(|name| name == "pull_request_target");
    if is_on_base && checked_out != Some(head.as_str()) {
        return Some((commit, variable("GITHUB_REF_NAME")));
    }
    Some((head, branch_of(system)))
}

/// The branch of a fork is written as on GitHub, `owner:main`. No branch of the repository itself can have such a name.
fn branch_of(system: &System) -> Option<String> {
    let plain = |branch: String| {
        let mut prefixes = ["refs/heads/", "origin/"].into_iter();
        let name = prefixes.find_map(|prefix| branch.strip_prefix(prefix));
        name.unwrap_or(&branch).to_owned()
    };
    let branch = plain(system.branches.iter().copied().find_map(variable)?);
    // Within one repository, no pull request leads from a branch to itself.
    let is_own_target = system.target.and_then(variable).map(plain).as_ref() == Some(&branch);
    let fork = (system.fork)().or_else(|| is_own_target.then(|| SOME_FORK.to_owned()));
    Some(match fork {
        // Buildkite can be set to add the owner itself.
        Some(owner) if !branch.contains(':') => format!("{owner}:{branch}"),
        _ => branch,
    })
}

/// The owner in the path `source` of a repository, such as `jane/shop`, if that is another one than `target`.
fn owner_of_other(source: &str, target: &str) -> Option<String> {
    let owner = source
        .rsplit_once('/')
        .map_or(SOME_FORK, |(owner, _)| owner);
    (!source.eq_ignore_ascii_case(target)).then(|| owner.to_owned())
}

fn gitlab_fork() -> Option<String> {
    // The pipeline can run in either project, so CI_PROJECT_PATH does not tell.
    owner_of_other(
        &variable("CI_MERGE_REQUEST_SOURCE_PROJECT_PATH")?,
        &variable("CI_MERGE_REQUEST_PROJECT_PATH")?,
    )
}

fn buildkite_fork() -> Option<String> {
    // One address can be for SSH and the other for HTTPS.
    let path = |name| {
        let url = variable(name)?;
        let mut parts = url.trim_end_matches(".git").rsplit(['/', ':']);
        let (repository, owner) = (parts.next()?, parts.next()?);
        Some(format!("{owner}/{repository}"))
    };
    owner_of_other(
        &path("BUILDKITE_PULL_REQUEST_REPO")?,
        &path("BUILDKITE_REPO")?,
    )
}

/// Whether the current folder is in the one that the variable `workspace` names.
fn is_inside(workspace: &str) -> bool {
    let workspace = variable(workspace).and_then(|path| Path::new(&path).canonicalize().ok());
    let here = std::env::current_dir().ok();
    here.zip(workspace)
        .is_some_and(|(here, workspace)| here.starts_with(workspace))
}

/// GitHub has the last commit and the repository of a pull request only in the file with the event.
fn github_pull_request() -> Option<Value> {
    let event = std::fs::read(variable("GITHUB_EVENT_PATH")?).ok()?;
    let mut event: Value = serde_json::from_slice(&event).ok()?;
    Some(event.get_mut("pull_request")?.take())
}

fn github_head() -> Option<String> {
    Some(github_pull_request()?["head"]["sha"].as_str()?.to_owned())
}

fn github_fork() -> Option<String> {
    let request = github_pull_request()?;
    let target = request["base"]["repo"]["full_name"]
        .as_str()
        .map(str::to_owned);
    // The repository is null if the fork has been deleted.
    let source = request["head"].get("repo")?["full_name"].as_str();
    owner_of_other(
        source.unwrap_or_default(),
        &target.or_else(|| variable("GITHUB_REPOSITORY"))?,
    )
}

fn of_git() -> Option<(String, Option<String>)> {
    // On a Mac without developer tools, calling git opens a dialogue, so it is not called without a repository.
    let here = std::env::current_dir().ok()?;
    here.ancestors()
        .find(|folder| folder.join(".git").exists())?;
    let output = Command::new("git")
        .args(["rev-parse", "HEAD", "--symbolic-full-name", "HEAD"])
        .stdin(Stdio::null())
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    let text = String::from_utf8_lossy(&output.stdout);
    let (commit, reference) = text.trim_end().split_once('\n')?;
    let branch = reference.strip_prefix("refs/heads/");
    Some((commit.to_owned(), branch.map(str::to_owned)))
}
