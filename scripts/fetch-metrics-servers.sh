#!/bin/sh
# Unpacks Prometheus 3 and VictoriaMetrics from Debian's next release into FOLDER/bin, without changing the machine's
# packages. Both run on Debian 12, whose own versions are too old.
set -eu
folder=$1
[ ! -x "$folder/bin/victoria-metrics" ] || exit 0
if ! command -v apt-get >/dev/null 2>&1; then
  echo "setup: NOT FOUND: apt-get. Put prometheus and victoria-metrics into $folder/bin, or their tests will be counted as skipped." >&2
  exit 0
fi
echo "setup: fetching Prometheus 3 and VictoriaMetrics into $folder" >&2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial "$folder/bin"
# shellcheck disable=SC2016
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror forky main" >sources.list
set -- -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=/dev/null \
  -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)"
apt-get "$@" update >&2
for program in prometheus victoria-metrics; do
  apt-get "$@" download "$program/forky" >&2
  dpkg -x "$program"_*.deb unpacked
  mv "unpacked/usr/bin/$program" "$folder/bin/"
done
