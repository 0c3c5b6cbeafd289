#!/bin/sh
# Prints the path of a Node that is new enough: the machine's own, or one that is fetched into a folder .node once.
set -eu
root=$(CDPATH= cd -- "$(dirname "$0")/.." && pwd)
# Beside an installed package, for processes go on running while npm replaces it.
case $root in */node_modules/*) own=$(dirname "$root")/.node ;; *) own=$root/.node ;; esac

if [ ! -x "$own/bin/node" ]; then
  node=$(command -v node || true)
  version=$([ -z "$node" ] || "$node" --version || true)
  version=${version#v}
  if [ "${version%%.*}" -ge 24 ] 2>/dev/null; then
    echo "$node"
    exit
  fi
  if ! "$root/bin/fetch-node.sh" "$own" 26 24.21.0; then
    echo "immunity: needs Node 24 or newer and found ${node:-none}${version:+, $version}. Install it from https://nodejs.org." >&2
    exit 1
  fi
fi
echo "$own/bin/node"
