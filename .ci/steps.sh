# Runs and counts the steps of .ci/run and .ci/full, which source this file.
set -u -o pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
unset UPDATE_DOCS DROVER_TEST_KUBECONFIG DROVER_TEST_KUBERNETES DROVER_TEST_SEED

cache=$PWD/.cache/ci
results=$cache/results/$(basename "$0")
rm -rf "$results"
mkdir -p "$results"
steps=()

# Ends a step that hangs. It is far above what any step needs, so that a slow machine gives the same result as a fast one.
HANG_SECONDS=3600

note() { printf '\n=== %s\n' "$*"; }

# Runs a command and writes `PASSED FAILED` to NAME.count. The output goes to a file, because
# a pipe would stay open while processes that a killed step left behind still run.
execute() { # NAME COMMAND…
  local name=$1 started=$SECONDS code
  shift
  note "$name: $*"
  timeout --kill-after=15 "$HANG_SECONDS" "$@" </dev/null >"$results/$name.log" 2>&1
  code=$?
  cat "$results/$name.log"
  [ "$code" -eq 124 ] && echo "$name did not end within $HANG_SECONDS s"
  echo "=== $name: exit code $code after $((SECONDS - started)) s"
  echo "$((SECONDS - started))" >"$results/$name.seconds"
  if [ "$code" -eq 0 ]; then echo 1 0; else echo 0 1; fi >"$results/$name.count"
  return "$code"
}

# A step that counts as one test.
step() { # NAME COMMAND…
  steps+=("$1")
  execute "$@"
}

# A step that runs Jest. Each test counts, and a skipped or todo test counts as failed.
jest_step() { # NAME SCRIPT [FILE…]
  local name=$1 report=$results/$1.json
  step "$name" npm run "$2" -- "${@:3}" --ci --json --outputFile="$report"
  node -e '
    const [report, code] = process.argv.slice(1)
    const r = JSON.parse(require("node:fs").readFileSync(report, "utf8"))
    const left = r.numPendingTests + r.numTodoTests
    if (left > 0) console.error(`${left} tests were skipped or left to do`)
    if (r.numTotalTests === 0) console.error("there were no tests")
    const failed = r.numFailedTests + left + r.numRuntimeErrorTestSuites
    console.log(`${r.numPassedTests} ${Math.max(failed, code !== "0" || r.numTotalTests === 0 ? 1 : 0)}`)
  ' "$report" "$?" >"$results/$name.count" || echo 0 1 >"$results/$name.count"
}

# A step that runs another script and takes over the counts from its last line.
script_step() { # NAME COMMAND…
  step "$@"
  [[ $(tail -n 1 "$results/$1.log") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]] &&
    echo "${BASH_REMATCH[1]} ${BASH_REMATCH[2]}" >"$results/$1.count"
}

# Prints the time of each step, the failures, and `N passed, N failed`. Fails if a step failed or left no result.
summarize() {
  local name passed=0 failed=0 good bad
  note "summary after $SECONDS s"
  for name in "${steps[@]}"; do
    read -r good bad <"$results/$name.count" || { good=0 && bad=1; }
    passed=$((passed + good))
    failed=$((failed + bad))
    printf '%-22s %5s s %6s ok\n' "$name" "$(cat "$results/$name.seconds")" "$good"
    [ "$bad" -eq 0 ] && continue
    # For readers who see only the end of a long log.
    echo "FAILED $name ($bad)"
    grep -E 'EXCEEDED|^ *(✕|●)|FAILED|SURVIVED|^ *replay:' "$results/$name.log" | sort -u | head -6
  done
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}
