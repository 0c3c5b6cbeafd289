import type { ComponentChildren, VNode } from "preact"
import {
  type DifferenceGroup,
  type ExplorationReport,
  explorationRules,
  flawKinds,
  type Scene,
} from "../../src/api/contract/views.ts"
import { capitalize, plural } from "../words.ts"
import { Badge, List } from "./basics.tsx"

type Images = {
  /** The address of a screenshot, and whether it can be opened by itself. */
  readonly imageUrl: (name: string) => string
  readonly linksImages: boolean
}

type Props = Images & {
  readonly report: ExplorationReport
  /** The means to accept a finding, or the mark that it is accepted. */
  readonly actionFor: (entry: string) => ComponentChildren
  readonly unreached?: readonly string[]
}

const kindNames = {
  obstacle: "Control",
  overlap: "Overlap",
  "cut-off": "Cut off",
  sideways: "Width",
  picture: "Picture",
  number: "Number",
  text: "Text",
  data: "Data",
  link: "Link",
  layout: "Layout",
} as const
const openGroups = 2

/** The report of an exploration: findings, differences, and what it did not reach. */
export function WhatChanged({ report, actionFor, unreached = [], ...images }: Props): VNode {
  const { findings, differences, summary } = report
  const flaws = differences.filter(({ changes }) =>
    flawKinds.some((kind) => kind === changes[0]?.kind),
  ).length
  return (
    <div class="stack exploration">
      {findings.length > 0 && <h3>It worked and no longer does</h3>}
      {findings.map((finding) => (
        <article class="scene" data-key={finding.entry}>
          <div class="spread">
            <p class="grow">
              <Badge tone="bad" word={explorationRules[finding.rule]} /> {capitalize(finding.because)}
            </p>
            {finding.rule !== "start" && actionFor(finding.entry)}
          </div>
          <Reproduction scene={finding} {...images} />
        </article>
      ))}
      {differences.map((group, at) => (
        <>
          {(at === 0 || at === flaws) && <h3>{at < flaws ? "It may look broken" : "It looks different"}</h3>}
          <article class="scene">
            <Changes group={group} />
            <details data-key={`difference-${at}`} open={findings.length === 0 && at < openGroups}>
              <summary>Steps and screenshots</summary>
              <Reproduction scene={group} {...images} />
            </details>
          </article>
        </>
      ))}
      {summary.differences > differences.length && (
        <p class="muted">Not shown: {plural(summary.differences - differences.length, "further change")}.</p>
      )}
      <Reach report={report} unreached={unreached} />
    </div>
  )
}

function Changes({ group }: { readonly group: DifferenceGroup }): VNode {
  const { page, otherPages, changes, omittedChanges } = group
  return (
    <>
      <p>
        <code>{page}</code>
        {group.isPhone && " on a phone"}{" "}
        {otherPages.length > 0 && <span class="muted">and {plural(otherPages.length, "other page")}</span>}
      </p>
      <table>
        <thead>
          <tr>
            <th scope="col">Kind</th>
            <th scope="col">Before</th>
            <th scope="col">After</th>
          </tr>
        </thead>
        <tbody>
          {changes.map(({ kind, before, after }) => (
            <tr>
              <td class="muted">{kindNames[kind]}</td>
              <td>{marked(before, after, "del")}</td>
              <td>{marked(after, before, "ins")}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {omittedChanges > 0 && <p class="muted">Not shown: {plural(omittedChanges, "further line")}.</p>}
    </>
  )
}

/** Marks the words between the beginning and the end that both texts share. */
function marked(text: string, other: string, Mark: "del" | "ins"): VNode {
  if (text === "") return <span class="muted">Absent</span>
  const [own, others] = [text.split(/(?<=\s)/), other.split(/(?<=\s)/)]
  const shorter = Math.min(own.length, others.length)
  let [start, end] = [0, 0]
  while (start < shorter && own[start] === others[start]) start++
  while (start + end < shorter && own.at(-1 - end) === others.at(-1 - end)) end++
  return (
    <>
      {own.slice(0, start).join("")}
      <Mark>{own.slice(start, own.length - end).join("")}</Mark>
      {own.slice(own.length - end).join("")}
    </>
  )
}

function Reproduction({ scene, imageUrl, linksImages }: Images & { readonly scene: Scene }): VNode {
  const figure = (caption: string, name: string | undefined): VNode | null => {
    if (name === undefined) return null
    const image = (
      <img
        src={imageUrl(name)}
        alt={`${caption}: ${scene.page}`}
        width={scene.isPhone ? 390 : 1280}
        height={800}
        loading="lazy"
      />
    )
    return (
      <figure>
        <figcaption>{caption}</figcaption>
        {linksImages ? <a href={imageUrl(name)}>{image}</a> : image}
      </figure>
    )
  }
  return (
    <>
      <ol class="reproduction">
        {scene.steps.map((step) => (
          <li>{step}</li>
        ))}
      </ol>
      <div class={scene.isPhone ? "screenshots phone" : "screenshots"}>
        {figure("Before", scene.before)}
        {figure("After", scene.after)}
      </div>
    </>
  )
}

function Reach({
  report,
  unreached,
}: Pick<Props, "report"> & { readonly unreached: readonly string[] }): VNode {
  const { summary, pages, submittedForms, refusedForms, blockedHosts, leftOut } = report
  const untried = [
    ...(leftOut?.pages ?? []),
    ...(leftOut?.forms ?? []).map(({ page, label }) => `${page}: form "${label}"`),
  ]
  const gaps = [
    summary.cutShort?.by === "time" &&
      "The steps beyond the time limit. The server was busy, or the application is slow.",
    summary.cutShort?.by === "steps" &&
      "Pages and forms for which no step was left. To reach them, raise explore.steps.",
    summary.signIn === "failed" &&
      "The pages behind the sign-in. To reach them, set explore.seed and explore.account.",
    summary.skippedSteps > 0 &&
      `${plural(summary.skippedSteps, "step")} that depend on something that has changed or failed, or ran out of time.`,
    ...refusedForms.map(({ page, fields }) => (
      <>
        Anything behind the form on <code>{page}</code> ({fields.join(", ")}), which did not accept the
        values.
      </>
    )),
    blockedHosts.length > 0 &&
      `Scripts and styles from ${blockedHosts.join(", ")}. If the pages need them, list those hosts in explore.allow.`,
  ].filter(Boolean)
  const folded = (title: string, items: readonly string[]): VNode => (
    <details class="more" data-key={title}>
      <summary>{title}</summary>
      <List items={items.map((item) => <code>{item}</code>)} />
    </details>
  )
  return (
    <div>
      {gaps.length + unreached.length > 0 && <h3>Not explored</h3>}
      <List items={gaps} />
      {untried.length > 0 && folded("Pages and forms that were left out", untried)}
      {unreached.length > 0 &&
        folded(`${plural(unreached.length, "endpoint")} in use in production`, unreached)}
      {folded(`Explored: ${plural(pages.length, "page")} and ${plural(submittedForms, "form")}`, pages)}
    </div>
  )
}
