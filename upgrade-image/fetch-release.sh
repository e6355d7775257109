#!/bin/sh
# Downloads a release into the current directory, verifies it, and writes its SHA256SUMS.
# upgrade-image/Dockerfile describes the variables.
set -eu
case "$RELEASES" in
  https://*) ;;
  *) [ -n "$SHA256" ] || { echo "RELEASES does not begin with https://, so the downloads could be tampered with; use https, or set their checksums in SHA256" >&2; exit 1; } ;;
esac
case "$DISTRIBUTION" in
  rke2) base="$RELEASES/rancher/rke2/releases/download/$VERSION"; program="rke2.linux-$TARGETARCH"; images="rke2-images.linux-$TARGETARCH.tar.zst" ;;
  k3s) base="$RELEASES/k3s-io/k3s/releases/download/$VERSION"; images="k3s-airgap-images-$TARGETARCH.tar.zst"
    case "$TARGETARCH" in amd64) program=k3s ;; arm) program=k3s-armhf ;; *) program="k3s-$TARGETARCH" ;; esac ;;
  *) echo "DISTRIBUTION must be rke2 or k3s" >&2; exit 1 ;;
esac
fetch() { curl -fsSL --proto "=https${SHA256:+,http}" --retry 5 --retry-all-errors -o "$2" "$(echo "$1" | sed 's/+/%2B/g')"; }
sum_of() { awk -v name="$(basename "$1")" '$2 == name || $2 == "*" name { print $1 }' /tmp/sums; }
fetch "$base/sha256sum-$TARGETARCH.txt" /tmp/sums
files="$program"
# From v1.36 on, RKE2's main archive has Traefik instead of ingress-nginx (scripts/build-images), but
# upgraded clusters keep ingress-nginx (pkg/bootstrap). Earlier releases have no such archive.
nginx="images/rke2-images-ingress-nginx.linux-$TARGETARCH.tar.zst"
if [ -n "$WITH_IMAGES" ]; then
  mkdir images
  files="$files images/$images"
  if [ -z "${WITHOUT_INGRESS_NGINX:-}" ] && [ -n "$(sum_of "$nginx")" ]; then files="$files $nginx"; fi
fi
refuse() {
  echo "$1" >&2
  [ "$file" != "$nginx" ] || echo "if no cluster uses ingress-nginx, set WITHOUT_INGRESS_NGINX=yes" >&2
  exit 1
}
for file in $files; do
  sum="$(sum_of "$file")"
  [ -n "$sum" ] || refuse "the release has no checksum for $file"
  fetch "$base/$(basename "$file")" "$file" || refuse "cannot download $(basename "$file")"
  echo "$sum  $file" | sha256sum -c -
  case " ${SHA256:-$sum} " in
    *" $sum "*) ;;
    *) refuse "$file has the checksum $sum, which is not listed in SHA256" ;;
  esac
done
[ "$program" = "$DISTRIBUTION" ] || mv "$program" "$DISTRIBUTION"
chmod 755 "$DISTRIBUTION"
find . -type f ! -name SHA256SUMS -printf '%P\n' | LC_ALL=C sort | xargs sha256sum > SHA256SUMS
