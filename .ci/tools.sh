# Installs the programs that the tests need. A program that cannot be installed fails the tests that need it, with a message.

install_from_conda_forge() { # FOLDER PACKAGE=VERSION…
  note "installing ${*:2} from conda-forge"
  micromamba create --yes --quiet --override-channels --channel conda-forge --root-prefix "${XDG_CACHE_HOME:-$HOME/.cache}/drover/micromamba" \
    --prefix "$cache/$1" "${@:2}" </dev/null
}

install_programs() { # FOLDER PACKAGE=VERSION…
  install_from_conda_forge "$@" && ln -sf "$cache/$1"/bin/* "$cache/bin/"
}

# Exact versions, so that the result does not depend on the machine. Debian's kubectl is too old for `kubectl wait --for=jsonpath`.
install_test_programs() {
  install_programs conda kubernetes-client=1.34.3 kubernetes-helm=4.1.3 actionlint=1.7.12 shellcheck=0.11.0
}

# Has the major version of the images.
SHIPPED_NODE=26.10.0

install_shipped_node() {
  [ -x "$cache/node-$SHIPPED_NODE/bin/node" ] || install_from_conda_forge "node-$SHIPPED_NODE" "nodejs=$SHIPPED_NODE"
}

# If that Node.js cannot be installed, the step does not run, which fails the run.
on_shipped_node() { # KIND-OF-STEP NAME …
  local node=$cache/node-$SHIPPED_NODE/bin/node
  is_due "$2" || return 0
  "$node" --version && PATH=${node%/*}:$PATH "$@"
}

# Every task installs missing npm packages, but two cannot do that at the same time.
install_npm_packages() { node --input-type=module -e "import { install } from './tools/build.js'; await install()"; }

# Steps that start together would each replace an outdated bundle, while the others use it.
build_product() { node --input-type=module -e "import { build, PRODUCT } from './tools/build.js'; await build(PRODUCT)"; }

# On a machine that never ran `apt-get update`, no packages are known.
apt_get() { DEBIAN_FRONTEND=noninteractive apt-get -q "$@" || { apt-get -q update && DEBIAN_FRONTEND=noninteractive apt-get -q "$@"; }; }

# The package is unpacked, not installed, because it would start a service. Building promtool would compile 1,300 Go packages.
install_promtool() {
  command -v promtool >/dev/null && return
  note "taking promtool from Debian's package prometheus"
  mkdir -p "$cache/prometheus"
  (cd "$cache/prometheus" && apt_get download prometheus && dpkg-deb --extract ./*.deb . && mv usr/bin/promtool "$cache/bin/")
  rm -rf "$cache/prometheus"
}

install_package() { # NAME
  command -v "$1" >/dev/null && return
  note "installing Debian's package $1"
  apt_get install -y --no-install-recommends "$1" </dev/null
}

mkdir -p "$cache/bin"
export PATH=$cache/bin:$PATH
