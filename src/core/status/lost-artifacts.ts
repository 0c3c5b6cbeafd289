import { shortCommit } from "../model/ids.ts"
import { type Need, neededArtifacts } from "../operations/recover-artifacts.ts"
import type { Application } from "../state/application.ts"
import { clause, type Description, type Situation, withReminder } from "./description.ts"

const recovering = "Immunity is getting it back from the backup, or else building its commit again."

const gone = ({ release, server }: Need): string =>
  `image of ${shortCommit(release.id)} is no longer on server ${server}`

const failureOf = ({ lostArtifacts }: Application, { release }: Need) =>
  lostArtifacts?.failures[release.digest]

export function rollbackAwaitingArtifact({ app }: Situation): Description | undefined {
  const need = neededArtifacts(app).find((one) => one.role === "rollback" && !failureOf(app, one))
  const job = app.lostArtifacts?.recovery?.job
  return (
    need && {
      sentence: `The rollback of ${need.region.name} is waiting, because the ${gone(need)}. ${recovering}`,
      action: `The rollback then continues.${job === undefined ? "" : ` To follow that, run: immunity logs ${job} --follow`}`,
      announcement: "none",
    }
  )
}

export function lostArtifact({ app }: Situation): Description | undefined {
  const needs = neededArtifacts(app).filter((one) => one.role !== "rollback" || failureOf(app, one))
  const need = needs.find((one) => failureOf(app, one)) ?? needs[0]
  if (!need) return undefined
  const failure = failureOf(app, need)
  const [isServing, { name }] = [need.role === "serving", need.region]
  const sentence = `${isServing ? `New instances cannot start in ${name}` : `A rollback of ${name} is not possible now`}, because the ${gone(need)}.`
  if (!failure)
    return withReminder({
      sentence,
      action: recovering,
      announcement: "none",
    })
  const wayOut = isServing
    ? `Push a commit, or run: immunity deploy ${app.app} --rebuild`
    : "The next rollback tries again; otherwise push a commit that reverts the change."
  return withReminder({
    sentence,
    action: `It could not be recovered: ${clause(failure.because)}. The log is \`immunity logs ${failure.job}\`. ${wayOut}`,
  })
}
