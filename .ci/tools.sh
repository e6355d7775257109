# Installs the programs that the tests need. A program that cannot be installed fails the tests that need it, with a message.

# Exact versions, so that the result does not depend on the machine. Debian's kubectl is too old for `kubectl wait --for=jsonpath`.
install_kubectl_and_helm() {
  note "installing kubectl and helm from conda-forge"
  micromamba create --yes --quiet --override-channels --channel conda-forge --root-prefix "${XDG_CACHE_HOME:-$HOME/.cache}/drover/micromamba" \
    --prefix "$cache/conda" kubernetes-client=1.34.3 kubernetes-helm=4.1.3 </dev/null &&
    ln -sf "$cache/conda/bin/kubectl" "$cache/conda/bin/helm" "$cache/bin/"
}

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
