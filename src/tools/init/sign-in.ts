import type { Recording } from "../../core/exploration/run.ts"
import type { ExplorePolicy } from "../../core/model/policy.ts"
import { askText } from "./questions.ts"

/** The keys of `explore` with which a browser gets past a sign-in. */
export type Access = Pick<ExplorePolicy, "account" | "seed">

/** Asks for an account if the trial's browser could not sign in and a person can answer. */
export async function askForAccess(
  signIn: Recording["signIn"] | undefined,
  hasTerminal: boolean,
): Promise<Access | undefined> {
  if (signIn !== "failed" || !hasTerminal) return undefined
  const password = await askText(
    "The browser could not sign up or sign in. It uses an empty database, so it needs a test account, which is written to immunity.yaml. Its password (empty: no account)",
  )
  if (password === "") return undefined
  const username = await askText("Its user name or email address (empty: the sign-in asks for none)")
  const seed = await askText("The command that creates it (empty: the application creates it by itself)")
  return { account: { ...(username !== "" && { username }), password }, ...(seed !== "" && { seed }) }
}

/** The lines for the section `explore`. */
export const accessLines = ({ account, seed }: Access = {}): readonly string[] => [
  ...(seed === undefined ? [] : [`seed: ${JSON.stringify(seed)}`]),
  ...(account === undefined ? [] : [`account: ${JSON.stringify(account)}`]),
]

const giveAccount = "set explore.account, and explore.seed to a command that creates that account"

/** Says how much of each release a browser will see. `signIn` is absent if no browser has used the application. */
export function explorationRemark(signIn: Recording["signIn"] | undefined, access?: Access): string {
  if (access)
    return "A browser will try to sign in to each release with explore.account. That account was not tried here; immunity why says if it fails."
  if (signIn === "succeeded") return "A browser will explore each release."
  if (signIn === "failed")
    return `The browser could not sign in, so it will see only the public pages of each release. To cover the rest, ${giveAccount}.`
  return signIn === "none"
    ? `A browser will explore each release without signing in, because it found no form for that. If the application has accounts, ${giveAccount}.`
    : `No browser has used the application yet. One will try to explore each release; if it cannot sign up, ${giveAccount}.`
}
