import { posix } from "node:path"
import { layoutOf } from "../core/model/build-root.ts"
import type { Policy } from "../core/model/policy.ts"
import { featuresOf } from "../core/model/routers.ts"
import { isReservedVariable } from "../core/releases/job-variables.ts"
import type { Yaml } from "./document.ts"
import type { File } from "./schema.ts"
import { durationOf } from "./units.ts"

/** Checks the keys that describe how the application is built and run against each other. */
export function checkRuntime(yaml: Yaml, file: File): void {
  checkStart(yaml, file)
  checkFolders(yaml, file)
  checkBuildVariables(yaml, file)
  checkAutoscale(yaml, file)
  checkReleaseTimes(yaml, file.release)
}

export function checkReleaseTimes(yaml: Yaml, release: Partial<File["release"]>): void {
  if (typeof release !== "object") return
  const { maxLock, keepFor } = typeof release.copy === "object" ? release.copy : {}
  for (const [key, value, min, max] of [
    ["release.timeout", release.timeout, "1s", "24h"],
    ["release.copy.maxLock", maxLock, "100ms", "24h"],
    ["release.copy.keepFor", keepFor, "1h", "90d"],
  ] as const)
    if (value !== undefined && (durationOf(value) < durationOf(min) || durationOf(value) > durationOf(max)))
      yaml.problem("C208", key.split("."), `${key} is ${value}; use a value from ${min} to ${max}`)
}

function checkStart(yaml: Yaml, { start, static: site, build, compose }: File): void {
  if (compose) return
  if (site === undefined) {
    if (start === undefined && build?.dockerfile === undefined)
      yaml.problem(
        "C102",
        [],
        "start is missing; add the command that starts the application, build.dockerfile for an image, compose for a Compose file, or static: FOLDER for a static site",
      )
    return
  }
  if (start !== undefined)
    yaml.problem(
      "C210",
      ["static"],
      "static and start cannot both be set; remove start to use the built-in web server, or remove static",
    )
  if (build?.dockerfile !== undefined)
    yaml.problem(
      "C210",
      ["static"],
      "static and build.dockerfile cannot both be set; remove static to run the image, or remove build.dockerfile",
    )
  if (build?.by === "ci")
    yaml.problem(
      "C210",
      ["static"],
      "static cannot add its web server to an image from CI; remove build.by, or use start",
    )
}

export function checkBuildRoot(yaml: Yaml, { build }: File, folder: string): void {
  if (layoutOf(folder, build?.root)) return
  const fix =
    folder === ""
      ? "the file is at its top, so remove build.root"
      : `the file is in ${folder}, so the top is ${posix.relative(`/${folder}`, "/")}`
  yaml.problem("C102", ["build", "root"], `build.root ${build?.root} is outside the repository; ${fix}`)
}

function checkFolders(yaml: Yaml, { run: { writable = [], data = [] } = {} }: File): void {
  const contains = (outer: string, inner: string): boolean => `${inner}/`.startsWith(`${outer}/`)
  const dataPaths = [data].flat().map((entry) => (typeof entry === "string" ? entry : entry.file))
  for (const [i, folder] of [writable].flat().entries()) {
    const other = dataPaths.find((one) => contains(one, folder) || contains(folder, one))
    if (other !== undefined)
      yaml.problem(
        "C210",
        ["run", "writable", i],
        `run.writable "${folder}" overlaps run.data "${other}"; use separate folders: run.data for files that must persist, run.writable for caches`,
      )
  }
}

function checkAutoscale(yaml: Yaml, { regions, run }: File): void {
  for (const [i, { autoscale, aws, size = 1, servers = [], strategy }] of regions.entries()) {
    if (!autoscale) continue
    const path = ["regions", i, "autoscale"]
    if (autoscale.max < size)
      yaml.problem(
        "C208",
        [...path, "max"],
        `autoscale.max is ${autoscale.max}, below size: ${size}; raise it, or lower size`,
      )
    if (servers.length > 1 || strategy === "recreate")
      yaml.problem(
        "C210",
        path,
        `autoscale cannot be combined with ${servers.length > 1 ? "several servers" : "strategy: recreate"}; remove one of them`,
      )
    const hasRequest = run?.cpus !== undefined || run?.pod?.containers?.some(({ resources }) => resources)
    if (!aws && !hasRequest && (autoscale.cpu !== undefined || !autoscale.metrics))
      yaml.problem(
        "C210",
        path,
        "autoscale compares CPU usage with what an instance requests; set run.cpus, for example to 0.5",
      )
  }
}

function checkBuildVariables(yaml: Yaml, { build: { env = {}, config = [] } = {} }: File): void {
  const names = [
    ...Object.keys(env).map((name) => ["env", name, name] as const),
    ...config.map((name, i) => ["config", i, name] as const),
  ]
  for (const [field, key, name] of names)
    if (isReservedVariable(name))
      yaml.problem(
        "C210",
        ["build", field, key],
        `build.${field}: ${name} is reserved by Immunity; rename it, or set it within build.command`,
        "error",
        true,
      )
}

/** `file` has the server's pins applied. A conflict with `ramp` is reported with the other strategies. */
export function checkRecreate(yaml: Yaml, file: File, { regions, router }: Policy): void {
  for (const [i, { name, strategy, size, hosts }] of regions.entries()) {
    if (strategy !== "recreate") continue
    const path = ["regions", i, "strategy"]
    for (const key of ["canary", "mirror"] as const)
      if (file.regions[i]?.[key] !== undefined)
        yaml.problem(
          "C207",
          path,
          `strategy: recreate cannot be combined with ${key}, which runs two releases at once; remove one of them`,
        )
    if (size > 1)
      yaml.problem(
        "C314",
        path,
        `region "${name}" runs ${size} instances of a release at once; set size: 1 if it must be a singleton`,
        "warning",
      )
    const { handover, belongsToPlatform } = featuresOf(router)
    if (file.run?.health !== "none" && !handover && (!belongsToPlatform || hosts))
      yaml.problem(
        "C209",
        path,
        `with router: ${router}, requests fail while strategy: recreate replaces the instances; use router: embedded to hold them`,
        "warning",
      )
  }
}
