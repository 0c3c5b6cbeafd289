// A control plane of 42252ea that still runs after an upgrade on disk starts its child process from this path.
import "../paired-requests/sender-main.ts"
