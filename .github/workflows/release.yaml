# Publishes a release when a tag such as v0.1.0 is pushed. `npm run release` makes everything that is published here.
#
# NOT RUN YET. The steps after `npm run release` need GitHub's registry and its identity provider, and the executables a Mac and Windows.
name: release
on:
  push:
    tags: ["v*"]
permissions: {}

jobs:
  scan:
    uses: ./.github/workflows/scan.yaml
    permissions:
      contents: read

  # The tests on real nodes need root and cgroup v1, which GitHub's own machines do not have. `.ci/full` lists what else the runner needs.
  test:
    needs: scan
    runs-on: [self-hosted, linux, cgroup-v1]
    timeout-minutes: 300
    env:
      # A folder on the runner with published releases of RKE2 and K3s. See docs/development/testing.md.
      DROVER_TEST_RELEASES: ${{ vars.DROVER_TEST_RELEASES }}
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # Earlier releases are built from the history.
          fetch-depth: 0
      - name: Require the tests on real RKE2 and K3s
        run: ls "${DROVER_TEST_RELEASES:?set this variable of the repository}"
      - run: bash .ci/full

  # On a Mac, because the executable for macOS has to be signed there.
  executables:
    needs: test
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

  # No executable is published before it has run on its own platform.
  try:
    needs: executables
    strategy:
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
      - shell: bash
        env:
          PLATFORM: ${{ matrix.platform }}
        run: |
          tar -xzf drover-*-"$PLATFORM".tar.gz
          ./drover demo

  build:
    needs: try
    runs-on: ubuntu-24.04
    timeout-minutes: 30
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
          name: executables
          path: ${{ runner.temp }}/executables
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          # Names of images have no capitals.
          echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"
      - name: Make the release
        run: |
          # Docker's default builder builds for one platform at a time.
          docker buildx create --use
          npm run release -- --registry "$REGISTRY" --cli-from "$RUNNER_TEMP/executables" \
            --url "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
          docker run --rm "$(grep -o "$REGISTRY/drover:.*" release/drover.yaml)" version
      - name: Push the chart, and sign everything
        id: sign
        run: |
          image=$(grep -o 'sha256:[0-9a-f]*' release/drover.yaml)
          chart=$(helm push release/drover-*.tgz "oci://$REGISTRY/charts" 2>&1 | grep -o 'sha256:[0-9a-f]*')
          cosign sign --yes "$REGISTRY/drover@$image" "$REGISTRY/charts/drover@$chart"
          cosign sign-blob --yes --bundle release/SHA256SUMS.sigstore.json release/SHA256SUMS
          echo "image=$image" >>"$GITHUB_OUTPUT"
      - name: Attest where the files come from
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-checksums: release/SHA256SUMS
      - name: Attest where the image comes from
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-name: ${{ env.REGISTRY }}/drover
          subject-digest: ${{ steps.sign.outputs.image }}
          push-to-registry: true
          create-storage-record: false
      - name: Attest which packages are in the image
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-name: ${{ env.REGISTRY }}/drover
          subject-digest: ${{ steps.sign.outputs.image }}
          sbom-path: release/sbom.cdx.json
          push-to-registry: true
          create-storage-record: false
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release
          path: release
          if-no-files-found: error

  # A job of its own, because no code of a package should run with the permission to write to the repository.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
          path: release
      - name: Create the release page
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          cd release
          sha256sum --check SHA256SUMS
          cut -c 67- SHA256SUMS | xargs gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file release-notes.md SHA256SUMS SHA256SUMS.sigstore.json
