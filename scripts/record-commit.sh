#!/bin/sh
# Records the commit of a build for `immunity --version`. Without one, the version has no suffix.
set -eu
cd "$(dirname "$0")/.."

# git archive fills this in. npm installs from such an archive if the Git host offers one.
commit='$Format:%H$'
suffix=
if [ -e .git ] && head=$(git rev-parse HEAD 2>/dev/null); then
  commit=$head
  [ -z "$(git status --porcelain --untracked-files=no)" ] || suffix=.modified
fi
case $commit in
  *[!0-9a-f]*) text= ;;
  *) text=$(printf %.7s "$commit")$suffix ;;
esac
[ -f dist/src/commit ] && [ "$(cat dist/src/commit)" = "$text" ] || echo "$text" >dist/src/commit
