# Builds an upgrade image: Drover's payload with a release of RKE2 or K3s. Run this from the
# repository's root:
#
#   docker buildx build -f upgrade-image/Dockerfile --platform linux/amd64,linux/arm64 \
#     --build-arg DISTRIBUTION=rke2 --build-arg VERSION=v1.33.5+rke2r1 \
#     -t registry.example.com/drover-rke2-upgrade:v1.33.5-rke2r1 --push .
#
# SOURCE selects where the binary comes from: `release` (the release page, verified against its
# checksum file) or `image` (the upstream upgrade image UPGRADE_IMAGE). See docs/reference/payload.md.

ARG SOURCE=release
ARG UPGRADE_IMAGE=scratch
# The digest selects the image; the tag is only informative. Override these to use a mirror.
ARG NODE_IMAGE=node:26-trixie-slim@sha256:5adad64f9a1fca2d51972caa65983634c8a774eb300d72b20f7f2a0f60368072
ARG DEBIAN_IMAGE=debian:trixie-slim@sha256:a72b4433de1cf7d6bae0c4cee74d0547f58601a643b3375f070c51600d63b6b2

FROM --platform=$BUILDPLATFORM ${NODE_IMAGE} AS bundle
WORKDIR /drover
COPY src/package.json src/
COPY package.json package-lock.json tsconfig.json .npmrc LICENSE ./
RUN npm ci --ignore-scripts
COPY tools tools
COPY crds crds
COPY manifests manifests
# For the name of the base image.
COPY Dockerfile ./
COPY src src
# For `drover version`: the output of `git log -1 --format='%H %ct'`. `npm run image` sets it.
ARG DROVER_COMMIT
RUN npm run build
# Only `drover install` needs these.
RUN rm dist/bundle.br dist/install.json

FROM --platform=$BUILDPLATFORM ${DEBIAN_IMAGE} AS release
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl && rm -rf /var/lib/apt/lists/*
ARG DISTRIBUTION
ARG VERSION
ARG TARGETARCH
# Where releases are downloaded from. A mirror for air-gapped builds must use the same paths.
ARG RELEASES=https://github.com
# Allowed SHA-256 checksums of the downloads, separated by spaces: one for each platform's binary
# and images. The release's own checksums come from the same server as the files, so they detect
# corruption but not tampering.
ARG SHA256=
# If not empty, the release's container images are included, which adds 0.8 to 1.5 GB.
ARG WITH_IMAGES=
# If not empty, the separate ingress-nginx archive of RKE2 v1.36 and later is left out.
ARG WITHOUT_INGRESS_NGINX=
COPY upgrade-image/fetch-release.sh /
WORKDIR /payload
RUN sh /fetch-release.sh

FROM ${UPGRADE_IMAGE} AS upstream

FROM ${DEBIAN_IMAGE} AS image
COPY --from=upstream /opt/ /payload/
WORKDIR /payload
RUN find . -type f ! -name SHA256SUMS -printf '%P\n' | LC_ALL=C sort | xargs sha256sum > SHA256SUMS

FROM ${SOURCE} AS carried

# The payload needs only Node, GNU cp (for attributes and SELinux contexts), flock, and nsenter (to
# run the machine's systemctl, rpm and journalctl).
FROM ${NODE_IMAGE}
ARG DISTRIBUTION
ARG VERSION
LABEL org.opencontainers.image.title="drover-${DISTRIBUTION}-upgrade" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.licenses="Apache-2.0"
RUN rm -rf /usr/local/lib/node_modules /usr/local/bin/npm /usr/local/bin/npx /usr/local/bin/corepack /opt/yarn* \
  && cp --version | grep -q coreutils && command -v flock && command -v nsenter
COPY --from=bundle /drover/package.json /drover/LICENSE /drover/
COPY --from=bundle /drover/dist /drover/dist
COPY --from=carried /payload/ /opt/
ENV NODE_ENV=production
ENTRYPOINT ["node", "/drover/dist/main.js", "payload"]
CMD ["upgrade"]
