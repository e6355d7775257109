# Upgrades clusters of the published RKE2 and K3s, every Tuesday and for each release.
#
# NOT RUN YET on GitHub.
name: published
on:
  schedule:
    - cron: "43 3 * * 2"
  workflow_call:
    inputs:
      rke2: { type: string, default: stable }
      k3s: { type: string, default: stable }
  workflow_dispatch:
    inputs:
      rke2: { type: string, default: stable, description: Versions or channels of RKE2 }
      k3s: { type: string, default: stable, description: Versions or channels of K3s }
permissions: {}

jobs:
  upgrade:
    strategy:
      fail-fast: false
      matrix:
        distribution: [rke2, k3s]
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - name: Download the releases, and run the scenarios
        env:
          DISTRIBUTION: ${{ matrix.distribution }}
          RELEASES: ${{ inputs[matrix.distribution] || 'stable latest' }}
        run: |
          read -ra releases <<<"$RELEASES"
          bash .ci/hosted bash .ci/published "$DISTRIBUTION" "${releases[@]}"
