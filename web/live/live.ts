import { local, localize } from "./local-times.js"

/** Keeps a page up to date: after an event, requests the page again and replaces the parts that differ. */
const app = document.body.dataset.app ?? ""
const line = document.querySelector("#live")
let lost = 0
let waiting = false

const say = (text: string): void => {
  if (line && line.textContent !== text) line.textContent = text
}

const isTyping = (): boolean =>
  document.activeElement instanceof HTMLInputElement || document.querySelector("details[open]") !== null

async function refresh(): Promise<void> {
  if (waiting || document.hidden) return
  waiting = true
  // One decision may cause several events, so they share one request.
  await new Promise((resolve) => setTimeout(resolve, 300))
  waiting = false
  if (isTyping()) {
    say("Something changed; close the form to see it")
    return
  }
  const answer = await fetch(location.href, { headers: { accept: "text/html" } }).catch(() => undefined)
  if (!answer?.ok) return
  const next = new DOMParser().parseFromString(await answer.text(), "text/html")
  const fresh = next.querySelector("main")
  const shown = document.querySelector("main")
  if (fresh) localize(fresh)
  if (fresh && shown && fresh.innerHTML !== shown.innerHTML) {
    const place = scrollY
    shown.replaceWith(document.adoptNode(fresh))
    scrollTo(0, place)
  }
  document.title = next.title
  if (lost === 0) say(`Live, ${local(new Date())}`)
}

const events = new EventSource(`/v1/events${app ? `?app=${encodeURIComponent(app)}` : ""}`)
events.onopen = () => {
  if (lost > 0) void refresh()
  lost = 0
  say("Live")
}
events.onerror = () => {
  lost ||= Date.now()
  say(`Live updates lost ${Math.round((Date.now() - lost) / 1000)} s ago; this may be old`)
}
/** All types of events that the server sends; a test checks that the list is complete. */
for (const type of [
  "app-added",
  "app-removed",
  "app-cleared",
  "region-removed",
  "app-paused",
  "servers-ahead",
  "app-resumed",
  "override-granted",
  "commit-found",
  "commit-refused",
  "commit-superseded",
  "commit-chosen",
  "commits-withdrawn",
  "commits-returned",
  "build-started",
  "build-succeeded",
  "build-failed",
  "configuration-changed",
  "configuration-applied",
  "release-selected",
  "restore-requested",
  "scaled",
  "run-started",
  "run-ended",
  "maintenance-started",
  "maintenance-ended",
  "release-command-started",
  "release-command-ended",
  "rollout-expedited",
  "rollout-queued",
  "contract-held",
  "pools-released",
  "gate-approved",
  "gate-rejected",
  "gate-expired",
  "rollout-superseded",
  "room-lacking",
  "rollout-started",
  "provisioning-started",
  "verifying-started",
  "test-passed",
  "test-repeated",
  "test-failed",
  "hook-asked",
  "hook-answered",
  "mirroring-started",
  "mirroring-skipped",
  "step-started",
  "step-reached",
  "looked",
  "window-extended",
  "held",
  "hold-ended",
  "bake-started",
  "rollout-succeeded",
  "abort-started",
  "weight-returned",
  "rolled-back",
  "rollout-failed",
  "rollout-not-proven",
  "rollout-cancelled",
  "rollback-failed",
  "locked",
  "unlocked",
  "bisection-started",
  "bisection-narrowed",
  "bisection-ended",
  "incident-reported",
  "automation-changed",
  "quarantined",
  "quarantine-lifted",
  "answers-accepted",
  "server-left",
  "certificate-failing",
  "certificate-mended",
  "instance-requested",
  "instance-ready",
  "instance-unready",
  "instance-crashed",
  "instance-modified",
  "instance-condemned",
  "instance-retired",
  "instance-released",
  "instance-stopped",
  "failure-planned",
  "failure-passed",
  "strength-missing",
  "drill-started",
  "drill-ready",
  "drill-test-ended",
  "drill-ended",
  "drill-cleared",
  "weights-observed",
  "reset",
]) {
  events.addEventListener(type, () => void refresh())
}
document.addEventListener("visibilitychange", () => void refresh())
// Times that are left pass without any event.
setInterval(() => {
  if (!isTyping()) void refresh()
}, 60_000)
