# A tag such as v0.1.0 publishes a release. A manual run is a trial: it ends after `test`, and no job of it may write.
# `npm run release` makes the files once, and `.ci/release` publishes them, so a rerun of failed jobs publishes the same files.
#
# NOT RUN YET on GitHub. docs/reference/supply-chain.md says which steps have run elsewhere.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions: {}
concurrency: release-${{ github.event_name }}-${{ github.ref }}
defaults:
  run:
    # Only a shell that is named gets pipefail.
    shell: bash
env:
  GH_REPO: ${{ github.repository }}
  # A rerun needs the artifacts.
  ARTIFACT_DAYS: ${{ github.event_name == 'push' && 30 || 1 }}

jobs:
  prepare:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      registry: ${{ steps.names.outputs.registry }}
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Check the tag
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: bash .ci/release check-tag
      - name: Name the registry, without capitals
        id: names
        run: echo "registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_OUTPUT"

  scan:
    uses: ./.github/workflows/scan.yaml
    permissions:
      contents: read

  # On a Mac, because the executable for macOS has to be signed there.
  executables:
    needs: prepare
    runs-on: macos-15
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: npm run release -- --cli all
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: executables
          path: release/drover-*.tar.gz
          if-no-files-found: error
          overwrite: true
          retention-days: ${{ env.ARTIFACT_DAYS }}

  # No executable is published before it has run on its own platform.
  try:
    needs: executables
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux-amd64, runner: ubuntu-24.04 }
          - { platform: linux-arm64, runner: ubuntu-24.04-arm }
          - { platform: darwin-arm64, runner: macos-15 }
          - { platform: windows-amd64, runner: windows-2025 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 10
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: executables
      - name: Run the executable
        env:
          PLATFORM: ${{ matrix.platform }}
        run: |
          tar -xzf drover-*-"$PLATFORM".tar.gz
          ./drover version --client | tee version.txt
          grep -q "^Command: .*(${GITHUB_SHA:0:8}, " version.txt
          grep -q '^Manual: .*docs$' version.txt
          ./drover demo

  build:
    needs: [prepare, executables]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      REGISTRY: ${{ needs.prepare.outputs.registry }}
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: executables
          path: ${{ runner.temp }}/executables
      - name: Make the release, with the image as a file
        run: |
          # Docker's default builder builds for one platform at a time.
          docker buildx create --use
          npm run release -- --registry "$REGISTRY" --archive --cli-from "$RUNNER_TEMP/executables" \
            --url "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/v$(jq --raw-output .version package.json)"
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release
          path: release
          if-no-files-found: error
          overwrite: true
          retention-days: ${{ env.ARTIFACT_DAYS }}

  # The steps of `push` and `pull`, with a registry and a key that exist only on the runner.
  rehearse:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
          path: release
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - run: sudo apt-get update
      - run: bash .ci/release rehearse

  published:
    uses: ./.github/workflows/published.yaml
    permissions:
      contents: read

  test:
    needs: [scan, try, rehearse]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # Earlier releases are built from the history.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: bash .ci/hosted bash .ci/full

  # From here on, jobs may write, so they run no code of an npm package.
  push:
    if: github.event_name == 'push'
    needs: [prepare, published, test]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env:
      REGISTRY: ${{ needs.prepare.outputs.registry }}
    permissions:
      contents: read
      packages: write # the image and the chart
      id-token: write # signatures without a key
      attestations: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
          path: release
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - name: Check the tag again, because this job can be rerun alone
        env:
          GH_TOKEN: ${{ github.token }}
        run: bash .ci/release check-tag
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      # The files come first: if signing or attesting does not work in this repository, nothing is pushed.
      - run: bash .ci/release sign-files
      - name: Attest where the files come from
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-checksums: release/SHA256SUMS
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: signature
          path: release/SHA256SUMS.sigstore.json
          if-no-files-found: error
          overwrite: true
          retention-days: ${{ env.ARTIFACT_DAYS }}
      - name: Push and sign the image and the chart
        id: push
        run: bash .ci/release push
      - name: Attest where the image comes from
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-name: ${{ env.REGISTRY }}/drover
          subject-digest: ${{ steps.push.outputs.image }}
          push-to-registry: true
          create-storage-record: false
      - name: Attest which packages are in the image
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-name: ${{ env.REGISTRY }}/drover
          subject-digest: ${{ steps.push.outputs.image }}
          sbom-path: release/sbom.cdx.json
          push-to-registry: true
          create-storage-record: false

  # A new package can be private. This job does not log in.
  pull:
    if: github.event_name == 'push'
    needs: [prepare, push]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    env:
      REGISTRY: ${{ needs.prepare.outputs.registry }}
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
          path: release
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - run: bash .ci/release pull

  publish:
    if: github.event_name == 'push'
    needs: pull
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
          path: release
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: signature
          path: release
      - name: Create the release page
        env:
          GH_TOKEN: ${{ github.token }}
        run: bash .ci/release page
