# A gate for pull requests in one step. See docs/gates.md for a workflow that uses it.
name: cachebench gate
description: Runs a cache workload or reads a trace of your tests, and fails if the results became worse than on the default branch

inputs:
  workload:
    description: The workload file, or a folder of them; leave it out to gate a trace
    default: ""
  test-command:
    description: A shell command such as `pytest`, whose traffic to REDIS_URL is recorded into the file `trace`
    default: ""
  trace:
    description: The trace that `test-command` writes, or a trace or MONITOR log from an earlier step
    default: cachebench.trace
  arguments:
    description: More arguments of `cachebench gate`, such as --objective "hit_ratio >= 60%"
    default: ""
  baseline:
    description: A committed recording or trace to compare with, or the old server if `arguments` has --candidate; by default, the results of the default branch in GitHub's cache
    default: ""
  baseline-runs:
    description: How often the default branch runs `test-command`; from two runs on, the gate learns what varies by itself
    default: "1"
  missing-baseline:
    description: What a pull request gets if there is no baseline and none can be recorded, `fail` or `warn`
    default: fail
  version:
    description: The release to use, such as 0.2.0; by default, the tag of this action, which must then be that of a release
    default: ""

# The scripts must also work with Bash 3.2 and the BSD tools of macOS.
runs:
  using: composite
  steps:
    - name: Install cachebench
      shell: bash
      env:
        REPOSITORY: ${{ github.action_repository }}
        VERSION: ${{ inputs.version || github.action_ref }}
      run: |
        version=${VERSION#v}
        case "$RUNNER_OS $RUNNER_ARCH" in
            "Linux X64") platform=x86_64-linux check=(sha256sum) ;;
            "Linux ARM64") platform=aarch64-linux check=(sha256sum) ;;
            "macOS ARM64") platform=aarch64-macos check=(shasum -a 256) ;;
            *)
                echo "::error::cachebench has no release for $RUNNER_OS on $RUNNER_ARCH. Use Linux on X64 or ARM64, or macOS on ARM64."
                exit 1
                ;;
        esac
        archive=cachebench-$version-$platform.tar.gz
        url=$GITHUB_SERVER_URL/$REPOSITORY/releases/download/v$version
        cd "$RUNNER_TEMP"
        curl --fail --silent --show-error --location --remote-name-all "$url/$archive" "$url/SHA256SUMS" || {
            echo "::error::The release '$version' could not be downloaded. Set the input 'version' of this action to a release, such as 0.2.0."
            exit 1
        }
        grep -F " $archive" SHA256SUMS | "${check[@]}" -c -
        mkdir -p cachebench
        tar --extract --gzip --file "$archive" --directory cachebench --strip-components 1
        echo "$RUNNER_TEMP/cachebench/bin" >> "$GITHUB_PATH"

    - name: Record the tests
      if: inputs.test-command
      shell: bash
      env:
        TRACE: ${{ inputs.trace }}
        TEST_COMMAND: ${{ inputs.test-command }}
      run: cachebench record --out "$TRACE" -- bash -eo pipefail -c "$TEST_COMMAND"

    # The folder has a fixed name, because the cache refuses paths with `.` or `..`. An earlier step may have used it for another workload.
    - name: Remove an earlier baseline
      shell: bash
      run: rm -rf cachebench-baseline "$RUNNER_TEMP/cachebench-new-workload" "$RUNNER_TEMP/cachebench-other-job"

    # An entry of the cache cannot be replaced, so jobs with other results, such as the shards of a folder, need other keys. The key has
    # checksums of the arguments that can change results, of the job's place in a matrix, and of its name. The last two may choose
    # another server. The port of a service container can change in each run, so it does not count.
    - name: Name the baseline
      id: names
      shell: bash
      env:
        WORKLOAD: ${{ inputs.workload || inputs.trace }}
        ARGUMENTS: ${{ inputs.arguments }}
        MATRIX: ${{ toJSON(matrix) }}
        TEST_COMMAND: ${{ inputs.test-command }}
      run: |
        of_verdict='objective|tolerance|accept|junit|markdown|report-url|output-format'
        words() {
            xargs -r printf '%s\n' <<< "$ARGUMENTS" | sed -E "/^--($of_verdict)\$/{N;d;}; /^--($of_verdict)=/d; /^--(strict|quiet|verbose)\$/d" |
                sed -E 's|://[^/@]*@|://|; s|(://[^/]*):[0-9]+|\1|'
            echo "$TEST_COMMAND"
        }
        checksum() { cksum | cut -d ' ' -f 1; }
        # A key must have no comma.
        any=cachebench-${WORKLOAD//,/-}-
        same_arguments=${any}arguments-$(words | checksum)-
        same_matrix=${same_arguments}job-$(checksum <<< "$MATRIX")-
        same_job=${same_matrix}name-$(checksum <<< "$GITHUB_WORKFLOW $GITHUB_JOB")-
        {
            echo "any=$any"
            echo "same-arguments=$same_arguments"
            echo "same-matrix=$same_matrix"
            echo "same-job=$same_job"
            echo "comment=$(checksum <<< "$same_job")"
        } >> "$GITHUB_OUTPUT"

    # GitHub lets pull requests, also from forks, and merge queues read what runs on the default branch have saved. Each key is a prefix,
    # and gives the newest entry that begins with it.
    - name: Restore the baseline
      id: restore
      if: ${{ (github.event.pull_request || github.event.merge_group) && !inputs.baseline }}
      uses: actions/cache/restore@v6
      with:
        path: cachebench-baseline
        key: ${{ steps.names.outputs.same-job }}${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha }}
        restore-keys: |
          ${{ steps.names.outputs.same-job }}
          ${{ steps.names.outputs.same-matrix }}
          ${{ steps.names.outputs.same-arguments }}
          ${{ steps.names.outputs.any }}

    # A job with another name may record the baseline for this one. The prefix of the workload `tests` also fits the entries of `tests-slow`.
    - name: Check the restored baseline
      if: steps.restore.outputs.cache-matched-key
      shell: bash
      env:
        KEY: ${{ steps.restore.outputs.cache-matched-key }}
        ANY: ${{ steps.names.outputs.any }}
        SAME_MATRIX: ${{ steps.names.outputs.same-matrix }}
      run: |
        rest=${KEY#"$ANY"} current='^arguments-[0-9]+-job-'
        if [[ $KEY = "$SAME_MATRIX"* ]]; then
            exit 0
        elif [[ $rest =~ $current ]]; then
            touch "$RUNNER_TEMP/cachebench-other-job"
        else
            rm -rf cachebench-baseline
        fi

    # GitHub deletes what nobody has read for seven days. The results of the embedded server follow from the files alone, so they can be
    # measured again, also in the place of those of another job. Any other server of this job may already contain the change.
    - name: Record a missing baseline
      if: ${{ (github.event.pull_request || github.event.merge_group) && !inputs.baseline && inputs.workload }}
      shell: bash
      env:
        WORKLOAD: ${{ inputs.workload || inputs.trace }}
        ARGUMENTS: ${{ inputs.arguments }}
        BASE: ${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha }}
      run: |
        of_other_servers() { find "$1" -name recording.json -exec grep -LF '"server":{"target":"embedded' {} \;; }
        if [ -e cachebench-baseline/recording.json ] || [ -e cachebench-baseline/tests.json ]; then
            if [ ! -e "$RUNNER_TEMP/cachebench-other-job" ] || [ -n "$(of_other_servers cachebench-baseline)" ]; then exit 0; fi
        fi
        repository() { git -C "$(dirname "$WORKLOAD")" "$@"; }
        name=$(basename "$WORKLOAD")
        repository ls-files --error-unmatch -- "$name" > /dev/null || exit 0
        # A pull request is checked out as a merge with the newest commit of its base.
        if [ "$GITHUB_EVENT_NAME" = pull_request ] && [ "$(repository rev-parse HEAD)" = "$GITHUB_SHA" ]; then
            BASE=$(repository cat-file commit HEAD | sed -n '2s/^parent //p')
        fi
        repository cat-file -e "$BASE^{commit}" 2> /dev/null || repository fetch --quiet --no-tags --depth 1 origin "$BASE" || exit 0
        file=$(repository rev-parse --show-prefix)$name
        if ! repository cat-file -e "$BASE:$file" 2> /dev/null; then
            touch "$RUNNER_TEMP/cachebench-new-workload"
            exit 0
        fi
        tree=$(mktemp -d "$RUNNER_TEMP/cachebench-base.XXXXXX")
        results=$(mktemp -d "$RUNNER_TEMP/cachebench-results.XXXXXX")
        repository worktree add --quiet --detach "$tree" "$BASE" || exit 0
        arguments=(--objective "operations >= 0" --out "$results")
        words() { xargs -r printf '%s\n' <<< "$ARGUMENTS" | sed '/^--tolerance$/{N;d;}; /^--tolerance=/d'; }
        while IFS= read -r word; do arguments+=("$word"); done < <(words)
        status=0
        CACHEBENCH_COMMIT=$BASE CACHEBENCH_BRANCH=${GITHUB_BASE_REF:-base} GITHUB_STEP_SUMMARY=/dev/null \
            cachebench gate "$tree/$file" "${arguments[@]}" > /dev/null || status=$?
        if [[ $status = [034] && -z $(of_other_servers "$results") ]]; then
            rm -rf cachebench-baseline "$RUNNER_TEMP/cachebench-other-job"
            mv "$results" cachebench-baseline
        fi
        repository worktree remove --force "$tree"

    - name: Gate
      id: gate
      if: github.event.pull_request || github.event.merge_group
      shell: bash
      env:
        WORKLOAD: ${{ inputs.workload || inputs.trace }}
        ARGUMENTS: ${{ inputs.arguments }}
        BASELINE: ${{ inputs.baseline }}
        MISSING: ${{ inputs.missing-baseline }}
        IS_TRACE: ${{ !inputs.workload }}
        MATRIX: ${{ toJSON(matrix) }}
      run: |
        verdict=$RUNNER_TEMP/verdict.md report=cachebench-report/$WORKLOAD caveat=
        tell() { printf '%s\n\n' "$1" | tee -a "${GITHUB_STEP_SUMMARY:-/dev/null}" > "$RUNNER_TEMP/caveat.md"; }
        rm -f "$RUNNER_TEMP/caveat.md" "$verdict"
        words() { xargs -r printf '%s\n' <<< "$ARGUMENTS"; }
        arguments=(--markdown "$verdict" --out "$report")
        if [ -z "$BASELINE" ] && [ -e cachebench-baseline/main.trace ]; then
          BASELINE=cachebench-baseline/main.trace
          for again in cachebench-baseline/again-*.trace; do
            if [ -e "$again" ]; then arguments+=(--baseline "$again"); fi
          done
        fi
        if [ -n "$BASELINE" ] || [ -e cachebench-baseline/recording.json ] || [ -e cachebench-baseline/tests.json ]; then
            arguments+=(--baseline "${BASELINE:-cachebench-baseline}")
            if [ -e "$RUNNER_TEMP/cachebench-other-job" ]; then
                caveat="The default branch has no baseline for this job and its arguments yet, so its newest baseline of $WORKLOAD was used."
                echo "::warning::$caveat"
                tell "> ⚠️ $caveat"
            fi
            while IFS= read -r word; do arguments+=("$word"); done < <(words)
        else
            if [ -e "$RUNNER_TEMP/cachebench-new-workload" ]; then
                caveat="$WORKLOAD is new, so it has no baseline yet."
            else
                caveat="There is no baseline for $WORKLOAD. Run this workflow on the default branch, and with a schedule at least twice a week, because GitHub deletes the baseline after seven idle days. Or commit a recording or a trace, and name it in the input 'baseline'."
                if [ "$MISSING" != warn ]; then
                    echo "::error::$caveat"
                    tell "### ❌ cachebench: no baseline"$'\n\n'"$caveat"
                    mv "$RUNNER_TEMP/caveat.md" "$verdict"
                    exit 1
                fi
            fi
            echo "::warning::$caveat"
            tell "> ⚠️ **Nothing was compared.** Only failures and objectives were checked. $caveat"
            # A gate needs something to check, and --tolerance needs a baseline. A trace fails against itself only if it is incomplete.
            if [ "$IS_TRACE" = true ]; then arguments+=(--baseline "$WORKLOAD"); else arguments+=(--objective "operations >= 0"); fi
            while IFS= read -r word; do arguments+=("$word"); done < <(words | sed '/^--tolerance$/{N;d;}; /^--tolerance=/d')
        fi
        mkdir -p "$report"
        {
            echo "report=$(cd "$report" && pwd -P)"
            echo "name=cachebench-${WORKLOAD//[^A-Za-z0-9_]/-}-$(cksum <<< "$GITHUB_JOB $RUNNER_OS $RUNNER_ARCH $ARGUMENTS $MATRIX" | cut -d ' ' -f 1)"
        } >> "${GITHUB_OUTPUT:-/dev/null}"
        cachebench gate "$WORKLOAD" "${arguments[@]}"

    # The verdict links to the artifacts of the run.
    - name: Keep the report
      if: ${{ !cancelled() && steps.gate.outputs.report }}
      continue-on-error: true
      uses: actions/upload-artifact@v7
      with:
        name: ${{ steps.gate.outputs.name }}
        path: ${{ steps.gate.outputs.report }}
        if-no-files-found: ignore
        overwrite: true

    - name: Comment the verdict
      if: ${{ !cancelled() && github.event.pull_request }}
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        COMMENTS: repos/${{ github.repository }}/issues/${{ github.event.number }}/comments
        LOG: ${{ github.server_url }}/${{ github.repository }}/actions/runs/${{ github.run_id }}
        WORKLOAD: ${{ inputs.workload || inputs.trace }}
        MARK: <!-- cachebench ${{ inputs.workload || inputs.trace }} ${{ steps.names.outputs.comment }} -->
        IS_FORK: ${{ github.event.pull_request.head.repo.full_name != github.repository }}
      run: |
        verdict=$RUNNER_TEMP/verdict.md
        if [ ! -e "$verdict" ]; then echo "### ❌ cachebench: no result for \`$WORKLOAD\`, see the [log]($LOG)" > "$verdict"; fi
        touch "$RUNNER_TEMP/caveat.md"
        { echo "$MARK"; cat "$RUNNER_TEMP/caveat.md" "$verdict"; } > "$RUNNER_TEMP/comment.md"
        rm "$RUNNER_TEMP/caveat.md" "$verdict"
        old=$(gh api --paginate "$COMMENTS" --jq '.[] | select(.body | startswith(env.MARK)) | .url' | head -n 1) || true
        if [ -n "$old" ]; then set -- --method PATCH "$old"; else set -- "$COMMENTS"; fi
        if gh api "$@" --field "body=@$RUNNER_TEMP/comment.md" --silent; then
            exit 0
        elif [ "$IS_FORK" = true ]; then
            echo "::notice::A pull request from a fork gets a read-only token, so it cannot be commented. The verdict is in the summary of this run: $LOG"
        else
            echo "::warning::The verdict was not commented. Give the job the permission pull-requests: write. The verdict is in the summary of this run: $LOG"
        fi

    # The baseline is comparable only if it has the same arguments, such as --set. It is kept even if an objective or expectation fails.
    - name: Record the baseline
      if: ${{ !github.event.pull_request && !github.event.merge_group && !inputs.baseline }}
      shell: bash
      env:
        WORKLOAD: ${{ inputs.workload || inputs.trace }}
        ARGUMENTS: ${{ inputs.arguments }}
        IS_TRACE: ${{ !inputs.workload }}
        TEST_COMMAND: ${{ inputs.test-command }}
        RUNS: ${{ inputs.baseline-runs }}
      run: |
        if [ "$IS_TRACE" = true ]; then
            # An empty or incomplete trace must not become the baseline.
            GITHUB_STEP_SUMMARY=/dev/null cachebench gate "$WORKLOAD" --baseline "$WORKLOAD" > /dev/null
            mkdir -p cachebench-baseline
            cp "$WORKLOAD" cachebench-baseline/main.trace
          for ((run = 2; run <= ${RUNS:-1}; run++)); do
            if [ -z "$TEST_COMMAND" ]; then echo "::warning::baseline-runs needs test-command, so there is only one baseline."; break; fi
            cachebench record --out "cachebench-baseline/again-$run.trace" -- bash -eo pipefail -c "$TEST_COMMAND"
          done
            exit 0
        fi
        arguments=(--objective "operations >= 0" --out cachebench-baseline)
        words() { xargs -r printf '%s\n' <<< "$ARGUMENTS" | sed '/^--tolerance$/{N;d;}; /^--tolerance=/d'; }
        while IFS= read -r word; do arguments+=("$word"); done < <(words)
        cachebench gate "$WORKLOAD" "${arguments[@]}" || [[ $? = [34] ]]

    # With the number of the run in its key, a scheduled run saves a fresh one for the same commit.
    - name: Keep the baseline
      if: ${{ !github.event.pull_request && !github.event.merge_group && !inputs.baseline }}
      uses: actions/cache/save@v6
      with:
        path: cachebench-baseline
        key: ${{ steps.names.outputs.same-job }}${{ github.sha }}-${{ github.run_id }}-${{ github.run_attempt }}
