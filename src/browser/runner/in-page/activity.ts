import type { PageState } from "./types.ts"

export function pageState(): PageState {
  return (window as unknown as { __immunity: { state: PageState } }).__immunity.state
}

export function isAsLastRead(): boolean {
  return pageState().changesAtReading === pageState().changes
}

export function countContentChanges(): number {
  return pageState().contentChanges
}

/**
 * Holds back the timers above this delay, or none. Otherwise, the speed of the machine would decide which screens show
 * their effect, such as the end of a temporary message.
 */
export function holdTimersAbove(delay: number | null): void {
  pageState().holdsTimersAbove = delay
}

/** Runs before the page's own scripts. */
export function watchActivity(): PageState {
  const state: PageState = {
    setTimeout: window.setTimeout.bind(window),
    timers: watchTimers(),
    clickable: new WeakSet(),
    wheeled: new WeakSet(),
    elements: [],
    handles: new Map(),
    layouts: new Map(),
    sheetHashes: new WeakMap(),
    entries: new Map(),
    changes: 0,
    contentChanges: 0,
    movingFrames: 0,
    leavingAt: Number.NEGATIVE_INFINITY,
  }
  new MutationObserver((records) => {
    state.changes++
    if (records.some(({ type }) => type !== "attributes")) state.contentChanges++
  }).observe(document, { subtree: true, childList: true, characterData: true, attributes: true })
  window.addEventListener("beforeunload", () => {
    state.leavingAt = performance.now()
  })
  const listen = EventTarget.prototype.addEventListener
  EventTarget.prototype.addEventListener = function (this: EventTarget | undefined, type, ...rest) {
    if (type === "click" && this) state.clickable.add(this)
    if (type === "wheel" && this) state.wheeled.add(this)
    listen.call(this ?? window, type, ...rest)
  }
  const style = new CSSStyleSheet()
  style.replaceSync(`*, ::before, ::after { animation-duration: 1ms !important; animation-delay: 0s !important;
    animation-iteration-count: 1 !important; scroll-behavior: auto !important; caret-color: transparent !important }`)
  document.adoptedStyleSheets = [style]
  return state
}

/** The pending timers, without those that the page sets again and again. */
export function watchTimers(): Map<number, number> {
  const [set, clear] = [window.setTimeout.bind(window), window.clearTimeout.bind(window)]
  const repeat = window.setInterval.bind(window)
  const timers = new Map<number, number>()
  const held = new Map<number, number>()
  const firings = new Map<string, number>()
  const cancel = (id: number): void => {
    timers.delete(id)
    clear(held.get(id) ?? id)
  }
  Object.assign(window, {
    setTimeout(handler: TimerHandler, delay = 0, ...args: unknown[]): number {
      if (typeof handler !== "function") return set(handler, delay, ...args)
      const key = `${delay} ${String(handler).slice(0, 100)}`
      const fire = (): void => {
        if (delay > (pageState().holdsTimersAbove ?? delay)) return void held.set(id, set(fire, 200))
        held.delete(id)
        timers.delete(id)
        firings.set(key, (firings.get(key) ?? 0) + 1)
        handler.apply(window, args)
      }
      const id: number = set(fire, delay)
      if ((firings.get(key) ?? 0) < 5) timers.set(id, Number(delay) || 0)
      return id
    },
    setInterval(handler: TimerHandler, delay = 0, ...args: unknown[]): number {
      const id: number = repeat(handler, delay, ...args)
      // One this fast drives an animation, which need not change the page in every frame. It counts for a second.
      if (delay <= 20) {
        timers.set(id, 0)
        set(() => timers.delete(id), 1_000)
      }
      return id
    },
    clearTimeout: cancel,
    clearInterval: cancel,
  })
  window.addEventListener("click", () => firings.clear(), true)
  return timers
}

/** Waits for a frame and an idle moment, which take longer on a busy machine. Longer timers do not count. */
export async function awaitIdle(longestTimer: number): Promise<"loading" | "busy" | "idle"> {
  const state = pageState()
  const { changes, contentChanges } = state
  finishAnimations()
  await new Promise<void>((resolve) => {
    requestAnimationFrame(() => resolve())
    state.setTimeout(resolve, 1_000)
  })
  // After real input, Chromium withholds idle callbacks until something is drawn.
  const isIdle = await new Promise<boolean>((resolve) => {
    void scheduler.postTask(() => resolve(true), { priority: "background" })
    state.setTimeout(() => resolve(false), 1_000)
  })
  // A download also announces that the page is about to be left.
  if (document.readyState !== "complete" || performance.now() - state.leavingAt < 1_000) return "loading"
  // A script fades an element through its attributes. After about a second, that counts as an endless animation.
  state.movingFrames = state.changes === changes ? 0 : state.movingFrames + 1
  const isFading = state.movingFrames > 0 && state.movingFrames < 40
  const isWaiting = [...state.timers.values()].some((delay) => delay <= longestTimer)
  return !finishAnimations() && isIdle && !isWaiting && !isFading && state.contentChanges === contentChanges
    ? "idle"
    : "busy"
}

/** Returns whether there were any. Unlike a duration of zero, this still sends the events that end a transition. */
export function finishAnimations(): boolean {
  const running = document
    .getAnimations()
    .filter(
      ({ playState, effect }) =>
        playState === "running" && Number.isFinite(effect?.getComputedTiming().endTime),
    )
  for (const animation of running) if (animation.playbackRate !== 0) animation.finish()
  return running.length > 0
}
