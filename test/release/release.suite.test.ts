import { execFile } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { promisify } from "node:util"
import { expect, it, onTestFinished } from "vitest"
import { parse } from "yaml"
import { allJobs } from "../../scripts/jobs/jobs.ts"
import { saveResult } from "../../scripts/jobs/results.ts"
import { startEngine } from "../../src/tools/containers/own-engine.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { fetchedPrograms } from "../support/fetched.ts"
import { progress } from "../support/steps.ts"

const run = promisify(execFile)
const { version } = JSON.parse(readFileSync("package.json", "utf8"))
const helm = join(fetchedPrograms("helm", "IMMUNITY_HELM"), "helm")

it("a release has a tarball, images and a chart of this commit, and their checksums", async ({ skip }) => {
  skip(!existsSync(helm), "there is no Helm; scripts/setup.sh release fetches it")
  skip((await run("git", ["status", "--porcelain"])).stdout !== "", "the checkout has uncommitted changes")
  const dir = temporaryFolder("immunity-release")
  onTestFinished(() => removeFolder(dir))
  const engine = await startEngine(join(dir, "engine"))
  if ("impossible" in engine) return skip(engine.impossible)
  onTestFinished(() => engine.close())
  const out = join(dir, "out")
  // This test is itself a part of the complete run, so it supplies that run's results.
  const results = join(dir, "results")
  const release = () => run("node", [resolve("scripts/release.ts"), "--out", out, "--results", results])
  const head = (await run("git", ["rev-parse", "HEAD"])).stdout.trim()
  await expect(release()).rejects.toThrow("have not passed on this commit")
  expect(existsSync(out)).toBe(false)
  for (const { name } of allJobs())
    saveResult(results, { job: name, commit: head, outcome: "passed", seconds: 1, files: {} })
  progress((await release()).stdout)

  const output = async (file: string, ...args: readonly string[]) =>
    (await run(file, args, { cwd: out, env: engine.env })).stdout.trim()
  const [chart, tarball] = [`immunity-chart-${version}.tgz`, `immunity-${version}.tgz`]
  const images = [`immunity-image-${version}-postgres.tar`, `immunity-image-${version}.tar`]
  expect((await output("sha256sum", "--check", "SHA256SUMS")).split("\n")).toEqual(
    [tarball, chart, ...images].map((name) => `${name}: OK`),
  )
  const commit = head.slice(0, 7)
  expect(await output("tar", "-xOf", tarball, "package/dist/src/commit")).toBe(commit)
  expect(parse(await output(helm, "show", "chart", chart))).toMatchObject({ appVersion: version })

  // This engine is not the one that built the images.
  const [program, ...before] = engine.command
  for (const image of images) await output(program, ...before, "load", "--input", image)
  const started = ["run", "--rm", "--network", "none", `localhost/immunity:${version}`, "--version"]
  expect(await output(program, ...before, ...started)).toBe(`${version}+${commit}`)
  await output(program, ...before, "inspect", `localhost/immunity:${version}-postgres`)
})
