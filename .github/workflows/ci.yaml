# Runs the gate, `.ci/run`, for every change.
#
# NOT RUN YET on GitHub.
name: ci
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    # The script installs Debian's packages as root. Tests of killed processes need a process 1 that reaps them.
    container:
      image: node:20.20-bookworm
      options: --init
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      # The workspace belongs to the runner's user, so Git refuses it to root. The checkout action's own exception ends with its step.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run
