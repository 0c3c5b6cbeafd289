// Lets the owner correct a proposal at a terminal.
import { errorText } from "../../../lib/error-text.ts"
import { line } from "../../../lib/terminal.ts"
import { type Answers, askChoice, askSecret, askText, type Flag } from "../questions.ts"
import type { Draft } from "./draft.ts"
import type { Proposal } from "./proposal.ts"
import type { Service } from "./services.ts"
import { releaseAnswer, tableOf } from "./table.ts"

export type Replies = { readonly answers: Answers; readonly given: Readonly<Record<string, string>> }

type Proposed = { readonly proposal: Proposal; readonly services: readonly Service[]; readonly draft: Draft }

const parts: readonly {
  readonly flag: Flag
  readonly label: string
  readonly prompt: string
  readonly usual?: (proposal: Proposal) => string
}[] = [
  {
    flag: "role",
    label: "a role",
    prompt: "Roles, such as bot=worker,adminer=none (instance, worker, service or none)",
  },
  {
    flag: "service",
    label: "the entry",
    prompt: "The service that receives the requests",
    usual: ({ entry = "" }) => entry,
  },
  {
    flag: "release",
    label: "the migration",
    prompt: "SERVICE: COMMAND, a service of its own, start, or none",
    usual: ({ release }) => releaseAnswer(release),
  },
  {
    flag: "data",
    label: "the data",
    prompt: "Folders that no volume keeps, such as api:/app/uploads, or none",
  },
  {
    flag: "dockerfile",
    label: "an image",
    prompt: "The Dockerfiles of your published images, such as api=api/Dockerfile",
  },
]

/** Shows the table until the owner accepts it, and then asks for the values without which nothing starts. */
export async function review(first: Replies, proposeFor: (replies: Replies) => Proposed): Promise<Replies> {
  let [replies, proposed] = [first, proposeFor(first)]
  for (;;) {
    const { proposal, services, draft } = proposed
    for (const text of ["", ...tableOf(proposal, services, draft.policy, draft.configuration), ""]) line(text)
    const choice = await askChoice("Is this right?", [
      ["yes", "Yes"],
      ...parts.map(({ flag, label }) => [flag, `Change ${label}`] as const),
      ["set", "Change a value"],
    ])
    if (choice === "yes") return withMissingValues(replies, draft)
    const part = parts.find(({ flag }) => flag === choice)
    const reply = await askText(
      part?.prompt ?? "NAME=VALUE",
      part && (replies.answers[part.flag] ?? part.usual?.(proposal)),
    )
    const [, key, value = ""] = /^([\w.-]+)=(.*)$/s.exec(reply) ?? []
    const next = part
      ? { ...replies, answers: { ...replies.answers, [part.flag]: reply || undefined } }
      : { ...replies, given: { ...replies.given, ...(key && { [key]: value }) } }
    try {
      if (!part && !key) line(`write NAME=VALUE, not ${JSON.stringify(reply)}`, "bad")
      ;[proposed, replies] = [proposeFor(next), next]
    } catch (error) {
      line(errorText(error), "bad")
    }
  }
}

async function withMissingValues(replies: Replies, { configuration }: Draft): Promise<Replies> {
  const given = { ...replies.given }
  for (const { key, text, need, variable } of configuration?.values ?? []) {
    if (text !== undefined || need === undefined || key.startsWith("file.")) continue
    const place = variable.documentedIn ? `; see ${variable.documentedIn}` : ""
    const value = await askSecret(`The value of ${key}${place} (empty: add it to production.env later)`)
    if (value) given[key] = value
  }
  return { ...replies, given }
}
