# A copy of upgrade-image/Dockerfile, for builds that name this deprecated path. Do not edit it.
# begin generated

ARG SOURCE=release
ARG UPGRADE_IMAGE=scratch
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
COPY Dockerfile ./
COPY src src
ARG DROVER_COMMIT
RUN npm run build
RUN rm dist/bundle.br dist/install.json

FROM --platform=$BUILDPLATFORM ${DEBIAN_IMAGE} AS release
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl && rm -rf /var/lib/apt/lists/*
ARG DISTRIBUTION
ARG VERSION
ARG TARGETARCH
ARG RELEASES=https://github.com
ARG SHA256=
ARG WITH_IMAGES=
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
# end generated
