#!/bin/sh
# Wraps the command that starts a canary, in any CI system: ci-step.sh ./deploy.sh ARGS...
# Requires IMMUNITY_SERVER and IMMUNITY_TOKEN. See docs/start/analyze.md.
set -eu
: "${APP:?set it to the name of the application}" "${RELEASE:?set it to the new version}"
: "${CANARY:?set it to a label selector}" "${BASELINE:?set it to a label selector}"
: "${1:?pass the command that deploys the canary}"

immunity lock check "$APP" >&2
"$@"
exec immunity analyze --app "$APP" --release "$RELEASE" --canary "$CANARY" --baseline "$BASELINE"
