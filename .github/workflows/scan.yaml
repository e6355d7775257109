# Looks for known vulnerabilities in the bundled packages, every Monday and for each release.
#
# NOT RUN YET on GitHub.
name: scan
on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_call:
  workflow_dispatch:
permissions: {}

jobs:
  sbom:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: bash .ci/scan
