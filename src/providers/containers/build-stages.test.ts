import { expect, it } from "vitest"
import { portableDockerfile, stepsIn } from "./build-stages.ts"

const dockerfile = `ARG MODE=dev
FROM node AS Base
FROM base AS dev
RUN npm ci \\
  --include=dev
FROM base AS prod
FROM golang
FROM alpine AS tools
FROM \${MODE} AS app
COPY --link --from=3 /a /a
FROM app AS test
RUN --mount=type=bind,from=tools,target=/t test`

const portable = (target?: string, args = {}, text = dockerfile) =>
  portableDockerfile(text, { file: "Dockerfile", target, args })
const emptied = (...given: Parameters<typeof portable>): string =>
  [...portable(...given).text.matchAll(/^FROM scratch(?: AS (.*))?/gm)]
    .map(([, name = "-"]) => name)
    .join(" ")

it("empties the stages that the target does not use", () => {
  expect(emptied()).toBe("prod")
  expect(emptied("app")).toBe("prod tools test")
  expect(emptied("app", { MODE: "prod" })).toBe("dev tools test")
  expect(emptied("base")).toBe("dev prod - tools app test")
})

it("keeps every stage that a variable may name", () => {
  expect(emptied(undefined, {}, "FROM a AS one\nFROM b\nARG FROM\nCOPY --from=$FROM / /")).toBe("")
})

it("keeps the numbers of lines, drops --link, and spells the target as the file does", () => {
  const lines = portable("app", { MODE: "prod" }).text.split("\n")
  expect([lines[3], lines[4], lines[9], lines.length]).toEqual(["", "", "COPY  --from=3 /a /a", 12])
  expect(portable("base").target).toBe("Base")
})

it("drops only the secret mounts that are optional and have no value", () => {
  const kept = "--mount=type=secret,id=TOKEN --mount=type=secret,id=key,required=true make"
  const choice = { file: "Dockerfile", target: undefined, args: {}, secretIds: ["TOKEN"] }
  const { text } = portableDockerfile(`FROM a\nRUN --mount=type=secret,id=npmrc ${kept}`, choice)
  expect(text).toBe(`FROM a\nRUN  ${kept}`)
})

it("lists the stages if the target is none of them", () => {
  expect(() => portable("web")).toThrow("use one of Base, dev, prod, tools, app, test")
})

it("finds the steps in the output of each builder", () => {
  const output = [
    ...[
      "Step 2/5 : RUN npm   ci",
      "[1/2] STEP 3/4: COPY . .",
      "STEP 1/4: FROM node",
      "[build  2/12] RUN make",
    ],
    ...[
      "[2/3] WORKDIR /app",
      "[1/4] Resolving packages...",
      "[internal] load metadata",
      "Step 1/5 : FROM scratch",
    ],
  ]
  expect(stepsIn(output.join("\n"))).toEqual([
    "RUN npm ci",
    "COPY . .",
    "FROM node",
    "RUN make",
    "WORKDIR /app",
  ])
})
