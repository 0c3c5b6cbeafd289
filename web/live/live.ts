// Keeps a page up to date by fetching it again after each event, and at the interval that the page sets.
import { drawCharts } from "./charts.js"
import { localize, localTime } from "./local-times.js"
import { morph } from "./morph.js"

const app = document.body.dataset.app ?? ""
const main = document.querySelector("main")
let updatedAt = new Date()
let requestedAt = Date.now()
let isStale = false

function showStatus(text: string, tone: "ok" | "wait"): void {
  const status = document.querySelector("#live")
  if (!status || status.textContent === text) return
  status.textContent = text
  status.className = tone
}

const showDisconnected = (): void => showStatus(`Disconnected: as of ${localTime(updatedAt)}`, "wait")
const openForm = (): Element | null => document.querySelector(".command[open]")

async function refresh(): Promise<void> {
  isStale = false
  requestedAt = Date.now()
  const response = await fetch(location.href, {
    headers: { accept: "text/html" },
    signal: AbortSignal.timeout(15_000),
  })
  const page = new DOMParser().parseFromString(await response.text(), "text/html")
  const fresh = page.querySelector("main")
  if (!response.ok || !main || !fresh) return showDisconnected()
  if (openForm()) return invalidate()
  localize(fresh)
  morph(main, fresh)
  drawCharts()
  document.title = page.title
  updatedAt = new Date()
  showStatus("Live", "ok")
}

function invalidate(): void {
  isStale = true
}

async function poll(): Promise<void> {
  const isDue = isStale || Date.now() - requestedAt >= Number(main?.dataset.refresh) * 1_000
  // An open form must keep the artifact and the evidence that the user reviewed.
  if (isDue && openForm()) showStatus("Paused while a form is open", "wait")
  else if (isDue && !document.hidden) await refresh().catch(showDisconnected)
  setTimeout(poll, 500)
}
void poll()

document.addEventListener("keydown", ({ key }) => {
  if (key !== "Escape") return
  openForm()?.querySelector("summary")?.focus()
  openForm()?.removeAttribute("open")
})
document.addEventListener("click", async ({ target }) => {
  if (!(target instanceof HTMLElement)) return
  if (!target.closest(".command")) openForm()?.removeAttribute("open")
  const source = document.getElementById(target.dataset.copy ?? "")
  if (!(source instanceof HTMLTextAreaElement)) return
  try {
    await navigator.clipboard.writeText(source.value)
    target.textContent = "Copied"
  } catch {
    // The clipboard API needs HTTPS and a permission, so select the text for manual copying.
    source.closest("details")?.setAttribute("open", "")
    source.focus()
    source.select()
  }
})

const events = new EventSource(`/v1/events${app ? `?app=${encodeURIComponent(app)}` : ""}`)
events.onopen = () => {
  showStatus("Live", "ok")
  // Events may have been missed before the stream opened.
  invalidate()
}
events.onerror = showDisconnected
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
  "app-protected",
  "analysis-started",
  "analysis-progressed",
  "analysis-ended",
  "analysis-rollback",
  "schedule-assigned",
  "schedule-removed",
  "schedule-ran",
  "run-started",
  "run-ended",
  "maintenance-started",
  "maintenance-ended",
  "exploration-started",
  "exploration-ended",
  "exploration-halted",
  "exploration-passed",
  "migration-trial-started",
  "migration-trial-ended",
  "migration-halted",
  "migration-accepted",
  "snapshot-started",
  "snapshot-ended",
  "snapshot-restore-requested",
  "snapshot-restore-checked",
  "writers-stopped",
  "snapshot-restore-ended",
  "writers-restarted",
  "release-command-started",
  "release-command-interrupted",
  "release-command-skipped",
  "release-command-ended",
  "rollout-expedited",
  "rollout-queued",
  "contract-held",
  "pools-released",
  "older-pools-closed",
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
  "experiment-started",
  "harm-reported",
  "suspicion-ended",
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
  "alert-raised",
  "alert-ended",
  "platform-observed",
  "group-requested",
  "group-resized",
  "group-retired",
  "group-removed",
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
  events.addEventListener(type, invalidate)
}
