#!/bin/sh
# Downloads a release into the current directory, verifies it, and writes its SHA256SUMS.
# payload/Dockerfile describes the variables.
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
fetch "$base/sha256sum-$TARGETARCH.txt" /tmp/sums
fetch "$base/$program" "$program"
if [ -n "$WITH_IMAGES" ]; then mkdir images; fetch "$base/$images" "images/$images"; fi
for file in "$program" ${WITH_IMAGES:+"images/$images"}; do
  sum="$(awk -v name="$(basename "$file")" '$2 == name || $2 == "*" name { print $1 }' /tmp/sums)"
  [ -n "$sum" ] || { echo "the release has no checksum for $file" >&2; exit 1; }
  echo "$sum  $file" | sha256sum -c -
  case " ${SHA256:-$sum} " in
    *" $sum "*) ;;
    *) echo "$file has the checksum $sum, which is not listed in SHA256" >&2; exit 1 ;;
  esac
done
[ "$program" = "$DISTRIBUTION" ] || mv "$program" "$DISTRIBUTION"
chmod 755 "$DISTRIBUTION"
find . -type f ! -name SHA256SUMS -printf '%P\n' | LC_ALL=C sort | xargs sha256sum > SHA256SUMS
