# Selects, runs and counts the steps of the scripts in this folder, which source this file.
set -u -o pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
unset UPDATE_DOCS DROVER_TEST_KUBECONFIG DROVER_TEST_KUBERNETES DROVER_TEST_SEED DROVER_TEST_TIER DROVER_TEST_FULL_YEAR DROVER_TEST_ALL_RELEASES DROVER_BENCH_MEASURE_ONLY

script=$(basename "$0")
cache=$PWD/.cache/ci
results=$cache/results/$script

# Ends a step that hangs.
HANG_SECONDS=3600

note() { printf '\n=== %s\n' "$*"; }

refuse() {
  printf '%s\n' "$@" >&2
  exit 2
}

contains() { # WORD WORD…
  local word
  for word in "${@:2}"; do [ "$word" = "$1" ] && return; done
  return 1
}

# Covers the names and contents of all files that Git does not ignore, committed or not.
tree_hash() {
  git ls-files -z --cached --others --exclude-standard | sort -zu | { xargs -0 sha256sum -- 2>/dev/null || true; } | sha256sum
}

has_passed() { grep -qs ' 0$' "$results/$1.count"; }

# Reads the script's arguments, once it has listed its steps in `steps`. Results are kept only for the tree that they are from.
choose_steps() { # [--resume | STEP…]
  local name tree usage="usage: bash .ci/$script [--resume | STEP...]"
  chosen=("${steps[@]}")
  if [ "$*" = --help ]; then
    printf '%s\n' "$usage" "The steps are: ${steps[*]}"
    exit 0
  fi
  # The background jobs of a killed run hold the lock too, because they would still write results.
  mkdir -p "${results%/*}"
  exec 9>"$results.lock"
  flock --nonblock 9 || refuse "Another run of .ci/$script is in progress in this checkout. Wait for it, or end its processes."
  # Without Git, no two runs count as the same tree.
  tree=$(tree_hash) || tree=unknown-$$
  if [ "$*" = --resume ]; then
    [ -f "$results/tree" ] || refuse "There is no run to resume. Run: bash .ci/$script"
    [ "$(<"$results/tree")" = "$tree" ] ||
      refuse "Files have changed since the last run, so its results no longer count. Run all steps, or name some: bash .ci/$script $(not_passed)"
    return
  fi
  for name; do
    contains "$name" "${steps[@]}" || refuse "There is no step \"$name\". The steps are: ${steps[*]}" "$usage"
  done
  chosen=()
  for name in "${steps[@]}"; do
    if [ $# -eq 0 ] || contains "$name" "$@"; then chosen+=("$name"); fi
  done
  grep -qsxF -- "$tree" "$results/tree" || rm -rf "$results"
  for name in "${chosen[@]}"; do rm -f "$results/$name".{count,json,log,seconds,cpu}; done
  mkdir -p "$results"
  echo "$tree" >"$results/tree"
}

not_passed() {
  local name
  for name in "${chosen[@]}"; do has_passed "$name" || echo "$name"; done | xargs
}

# Whether a step is chosen and has yet to pass.
is_due() { contains "$1" "${chosen[@]}" && ! has_passed "$1"; }

# Runs a step if it is due, and writes what COUNTER prints, `PASSED FAILED`, to NAME.count. The output goes
# to a file, because a pipe would stay open while processes that a killed step left behind still run.
execute() { # COUNTER NAME COMMAND…
  local counter=$1 name=$2 started=$SECONDS code TIMEFORMAT='%0U %0S'
  shift 2
  # This may be a background job, whose exit would not fail the run.
  contains "$name" "${steps[@]}" || echo "$name" >>"$results/unlisted"
  is_due "$name" || return 0
  rm -f "$results/$name.json"
  note "$name: $*"
  # In a subshell, because `time` would also count the background jobs that end meanwhile.
  (time timeout --kill-after=15 "$HANG_SECONDS" "$@" </dev/null >"$results/$name.log" 2>&1) 2>"$results/$name.cpu" 9>&-
  code=$?
  cat "$results/$name.log"
  [ "$code" -eq 124 ] && echo "$name did not end within $HANG_SECONDS s"
  echo "=== $name: exit code $code after $((SECONDS - started)) s and $(cpu_seconds "$name") CPU s"
  echo "$((SECONDS - started))" >"$results/$name.seconds"
  "$counter" "$name" "$code" >"$results/$name.count" || echo 0 1 >"$results/$name.count"
  has_passed "$name"
}

# User and system time. The shell's report of a killed command may precede them.
cpu_seconds() { tail -n 1 "$results/$1.cpu" | awk '{ print $1 + $2 }'; } # NAME

# A step that counts as one test.
step() { execute count_exit_code "$@"; } # NAME COMMAND…

count_exit_code() { [ "$2" -eq 0 ] && echo 1 0; }

# A step that runs Jest. Each test counts, and a skipped or todo test counts as failed.
jest_step() { # NAME SCRIPT [FILE…]
  execute count_jest_report "$1" npm run "$2" -- "${@:3}" --ci --json --outputFile="$results/$1.json"
}

count_jest_report() {
  node -e '
    const [report, code] = process.argv.slice(1)
    const r = JSON.parse(require("node:fs").readFileSync(report, "utf8"))
    const left = r.numPendingTests + r.numTodoTests
    if (left > 0) console.error(`${left} tests were skipped or left to do`)
    if (r.numTotalTests === 0) console.error("there were no tests")
    const failed = r.numFailedTests + left + r.numRuntimeErrorTestSuites
    console.log(`${r.numPassedTests} ${Math.max(failed, code !== "0" || r.numTotalTests === 0 ? 1 : 0)}`)
  ' "$results/$1.json" "$2"
}

# A step that runs another script and takes over the counts from its last line.
script_step() { execute count_last_line "$@"; } # NAME COMMAND…

count_last_line() {
  [[ $(tail -n 1 "$results/$1.log") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]] && echo "${BASH_REMATCH[1]} ${BASH_REMATCH[2]}"
}

# Gives the rest of a background job only the processor time that other steps leave over.
# Its steps may wait for the processor for as long as those run, so they get that time on top of their own.
use_spare_time() {
  renice -n 19 -p "$BASHPID" >/dev/null
  HANG_SECONDS=$((2 * HANG_SECONDS))
}

# Halves the share of the processor for the rest of a background job, whose tests have time limits and must not starve.
lower_priority() { renice -n $(($(nice) + 3)) -p "$BASHPID" >/dev/null; }

# Prints the times of each chosen step, the failures, and `N passed, N failed`. Fails if a step failed or left no result.
summarize() {
  local name passed=0 failed=0 cpu=0 good bad
  note "summary after $SECONDS s"
  for name in "${chosen[@]}"; do
    if [ ! -s "$results/$name.count" ]; then
      echo "NOT RUN $name"
      failed=$((failed + 1))
      continue
    fi
    read -r good bad <"$results/$name.count"
    passed=$((passed + good))
    failed=$((failed + bad))
    cpu=$((cpu + $(cpu_seconds "$name")))
    printf '%-22s %5s s %5s CPU s %6s ok\n' "$name" "$(<"$results/$name.seconds")" "$(cpu_seconds "$name")" "$good"
    [ "$bad" -eq 0 ] && continue
    # For readers who see only the end of a long log.
    echo "FAILED $name ($bad)"
    grep -E 'EXCEEDED|^ *(✕|●)|FAILED|SURVIVED|^STALE|^ *replay:' "$results/$name.log" | sort -u | head -6
  done
  echo "The steps took $cpu CPU s."
  if [ -f "$results/unlisted" ]; then
    echo "FAILED: missing from the list of steps in .ci/$script: $(sort -u "$results/unlisted" | xargs)"
    failed=$((failed + 1))
  fi
  [ "${#chosen[@]}" -eq "${#steps[@]}" ] || echo "This covers ${#chosen[@]} of ${#steps[@]} steps."
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
