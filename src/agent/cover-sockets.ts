/** Covers each socket before `--`, unless it has gone, and runs the command after it. */
const script = `while [ "$1" != -- ]; do mount -nc --bind /dev/null "$1" 2>/dev/null || [ ! -S "$1" ] || exit; shift; done
shift; exec "$@"`

/** The prefix of a command that cannot connect to these Unix sockets. It must run in a mount namespace of its own. */
export const coverSockets = (sockets: readonly string[]): readonly string[] =>
  sockets.length === 0 ? [] : ["sh", "-c", script, "immunity", ...sockets, "--"]
