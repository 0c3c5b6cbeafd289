import type { ComponentChildren, VNode } from "preact"
import type { Tone } from "../../src/api/contract/views.ts"
import { capitalize, formatTime } from "../words.ts"

export const toneIcons: Readonly<Record<Tone, string>> = {
  ok: "✓",
  bad: "✕",
  busy: "◐",
  wait: "!",
  none: "–",
}

/** A state always has an icon and a word, never only a colour. */
export const Badge = ({ tone, word }: { readonly tone: Tone; readonly word: string }): VNode => (
  <span class={`badge ${tone}`}>
    <span aria-hidden="true">{toneIcons[tone]}</span> {capitalize(word)}
  </span>
)

/** Rendered in UTC; a script converts it to the reader's time zone. */
export const Time = ({ at, now }: { readonly at: number; readonly now: number }): VNode => (
  <time dateTime={new Date(at).toISOString()}>{formatTime(at, now)}</time>
)

export const Card = (props: {
  readonly title: string
  readonly aside?: ComponentChildren
  readonly children: ComponentChildren
}): VNode => (
  <section class="card">
    <div class="spread">
      <h2>{props.title}</h2>
      {props.aside && <div class="inline muted">{props.aside}</div>}
    </div>
    {props.children}
  </section>
)

/** A card that opens on request. */
export const FoldedCard = (props: {
  readonly title: string
  readonly open?: boolean | undefined
  readonly children: ComponentChildren
}): VNode => (
  <details class="card folded" data-key={props.title} open={props.open}>
    <summary>
      <h2>{props.title}</h2>
    </summary>
    <div class="stack">{props.children}</div>
  </details>
)

export const List = ({ items }: { readonly items: readonly ComponentChildren[] }): VNode | null =>
  items.length === 0 ? null : (
    <ul class="bullets">
      {items.map((item) => (
        <li>{item}</li>
      ))}
    </ul>
  )

/** Shows the first rows, and the others on request. */
export const Rows = ({
  rows,
  limit = rows.length,
}: {
  readonly rows: readonly VNode[]
  readonly limit?: number
}): VNode => (
  <div>
    <ul class="rows">{rows.slice(0, limit)}</ul>
    {rows.length > limit && (
      <details class="more">
        <summary>Show {rows.length - limit} more</summary>
        <ul class="rows">{rows.slice(limit)}</ul>
      </details>
    )}
  </div>
)

export const logUrl = (app: string, source: string): string =>
  `/a/${app}/logs?${new URLSearchParams({ source })}`
