# docker buildx build --platform linux/amd64,linux/arm64 -t registry.example.com/drover:0.1.0 .

# The digest decides which image is used; the tag is for readers. For a mirror: --build-arg NODE_IMAGE=registry.example.com/node:26-trixie-slim
ARG NODE_IMAGE=node:26-trixie-slim@sha256:5adad64f9a1fca2d51972caa65983634c8a774eb300d72b20f7f2a0f60368072
# The stage below, or an image with /nodejs/bin/node. See docs/reference/supply-chain.md.
ARG RUNTIME_IMAGE=runtime

# The bundle is plain JavaScript, so it is built once, on the builder's own platform, for all platforms.
FROM --platform=$BUILDPLATFORM ${NODE_IMAGE} AS build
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

FROM ${NODE_IMAGE} AS base

# Edits the target platform's files on the builder's platform, so that no build needs an emulator.
# The payload also runs from this image, and needs GNU cp, flock and nsenter.
FROM --platform=$BUILDPLATFORM ${NODE_IMAGE} AS trim
COPY --from=base / /rootfs/
WORKDIR /rootfs
RUN rm -rf usr/local/lib/node_modules usr/local/bin/npm usr/local/bin/npx usr/local/bin/corepack usr/local/bin/yarn* opt/yarn* \
  && ls usr/local/bin/node usr/bin/cp usr/bin/flock usr/bin/nsenter \
  && mkdir -p nodejs/bin && ln -s /usr/local/bin/node nodejs/bin/node

FROM scratch AS runtime
COPY --from=trim /rootfs/ /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

FROM ${RUNTIME_IMAGE}
LABEL org.opencontainers.image.title="drover" \
      org.opencontainers.image.description="A declarative upgrade controller for RKE2 and K3s clusters" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /drover/package.json /drover/LICENSE /drover/
COPY --from=build /drover/dist /drover/dist
COPY bin/drover /usr/local/bin/drover
# Saves memory: one malloc arena here, and by the flags below a small heap and no optimizing
# compilers. The controller has few hot functions, so those compilers save it little time. One thread
# collects so small a young generation with less CPU time than several.
ENV NODE_ENV=production MALLOC_ARENA_MAX=1
USER 65534:65534
EXPOSE 8080
# Runs the controller when no arguments are given.
ENTRYPOINT ["/nodejs/bin/node", "--no-parallel-scavenge", "--max-old-space-size=256", "--optimize-for-size", "--no-opt", "--no-maglev", "/drover/dist/main.js"]
