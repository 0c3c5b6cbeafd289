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

const events = new EventSource(`/v1/events?as=message${app ? `&app=${encodeURIComponent(app)}` : ""}`)
events.onopen = () => {
  showStatus("Live", "ok")
  // Events may have been missed before the stream opened.
  invalidate()
}
events.onerror = showDisconnected
events.onmessage = invalidate
events.addEventListener("reset", invalidate)
