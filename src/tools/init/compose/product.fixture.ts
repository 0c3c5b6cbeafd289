import { parse } from "yaml"
import { commitBelow } from "../../../config/compose/commit.ts"
import type { CommitFiles } from "../../../ports/source.ts"
import { projectOf } from "../detect.fixture.ts"
import type { Project } from "../project.ts"
import type { Answers } from "../questions.ts"
import type { Access } from "../sign-in.ts"
import { draftOf, type Setting } from "./draft.ts"
import { propose } from "./propose.ts"
import { textsOf } from "./values.ts"

export type Files = Parameters<typeof projectOf>[0]

export type Choices = Answers &
  Partial<Pick<Setting, "given" | "memory">> & { readonly explores?: boolean; readonly access?: Access }

export const nodeImage = 'FROM node:24\nWORKDIR /app\nCOPY . .\nCMD ["node", "server.js"]'

export const web = { build: ".", ports: ["3000:3000"] }

export const postgres = { image: "postgres:17", environment: { POSTGRES_PASSWORD: "committed" } }

/** A repository with a Node server and these services in compose.yaml. */
export const repositoryWith = (services: object, files: Files = {}): Project =>
  projectOf({ Dockerfile: nodeImage, "server.js": "", "compose.yaml": { services }, ...files })

/** What `init` proposes before a trial. A generated secret is `generated-NAME`. Throws if the file is invalid. */
export function proposalFor(
  project: Project,
  choices: Choices = {},
  paths: readonly string[] = ["compose.yaml"],
) {
  const { given = {}, memory = 8 * 1024 ** 3, explores = false, access, ...flags } = choices
  const answers = { host: "shop.example.com", ...flags }
  const files: CommitFiles = {
    folder: "",
    entries: new Map(project.files.map((path) => [path, "file"])),
    read: project.read,
  }
  const repository = { project, names: ["shop"], commit: commitBelow("", files) }
  const { proposal, services } = propose(repository, paths, answers)
  const setting: Setting = {
    ...{ app: "shop", host: answers.host, test: undefined, ports: [8101, 8102], root: undefined },
    ...{ project, files, services, given, memory },
    generate: ({ name }) => `generated-${name}`,
  }
  const draft = draftOf(proposal, setting, { explores }, access)
  if (!draft.policy) throw new Error(draft.problems.join("\n"))
  const values = textsOf(draft.configuration.values)
  return { ...draft, project, proposal, services, values, written: parse(draft.file) }
}

export const proposed = (services: object, files?: Files, choices?: Choices) =>
  proposalFor(repositoryWith(services, files), choices)
