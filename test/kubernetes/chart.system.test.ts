import { execFileSync } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { describe, expect, it } from "vitest"
import { parseAllDocuments } from "yaml"
import { fetchedPrograms } from "../support/fetched.ts"

const folder = "deploy/kubernetes"
const helm = join(fetchedPrograms("helm", "IMMUNITY_HELM"), "helm")
if (!existsSync(helm))
  process.stderr.write(`SKIPPED, there is no ${helm} (scripts/setup.sh tests fetches it)\n`)

type Manifest = { readonly kind: string; readonly metadata: { readonly name: string } }

const objectsIn = (text: string): ReadonlyMap<string, Manifest> =>
  new Map(
    parseAllDocuments(text).map((document) => {
      const object = document.toJS() as Manifest
      return [`${object.kind} ${object.metadata.name}`, object]
    }),
  )

const rendered = (...values: readonly string[]): string =>
  execFileSync(
    helm,
    ["template", "immunity", folder, "--namespace", "shop", ...values.flatMap((value) => ["--set", value])],
    { encoding: "utf8", stdio: "pipe" },
  )

describe.skipIf(!existsSync(helm))("the Helm chart", () => {
  it("gives the agent the permissions of namespace.yaml and gateway.yaml", () => {
    const objects = objectsIn(rendered("gateway.name=traefik/web"))
    for (const file of ["namespace.yaml", "gateway.yaml"])
      for (const [name, object] of objectsIn(readFileSync(join(folder, file), "utf8")))
        expect(objects.get(name)).toEqual(name === "Namespace shop" ? undefined : object)
  })

  it("names its cluster-wide objects after the namespace, and can do without them", () => {
    const text = execFileSync(helm, ["template", "immunity", folder, "--namespace", "europe"], {
      encoding: "utf8",
    })
    expect(objectsIn(text).has("ClusterRole immunity-nodes-europe")).toBe(true)
    expect(text).not.toContain("shop")
    expect(rendered("watchNodes=false")).not.toContain("ClusterRole")
  })

  it("needs no volume with an external database", () => {
    const text = rendered("database.url=postgres://db.example.com/immunity")
    expect(text).toContain("postgres://db.example.com/immunity")
    expect(text).not.toMatch(/persistentVolumeClaim|volumeClaimTemplates|immunity-postgres/)
  })

  it("links notifications to the host of its Ingress", () => {
    expect(objectsIn(rendered()).has("Ingress immunity")).toBe(false)
    const text = rendered("ingress.host=immunity.example.com")
    expect(objectsIn(text).has("Ingress immunity")).toBe(true)
    expect(text).toContain("--public-url=https://immunity.example.com")
  })

  it("runs only an agent and routers in a cluster that joins", () => {
    const to = "join.to=https://immunity.example.com:7400"
    const names = [...objectsIn(rendered(to, "join.address=10.0.0.11:7301")).keys()]
    expect(names.filter((name) => /^(Deployment|StatefulSet) /.test(name))).toEqual([
      "Deployment immunity-agent",
      "Deployment immunity-routers",
    ])
    expect(() => rendered(to)).toThrow("join.address is required")
  })

  it("uses each of its values", () => {
    const values = {
      image: "r.example.com/immunity",
      registry: "r.example.com/apps",
      storage: "7Gi",
      "ports[0].name": "europe",
      "gateway.name": "traefik/web",
      "gateway.metrics": "http://traefik:8080/metrics",
    }
    const given = Object.entries(values).map(([key, value]) => `${key}=${value}`)
    const text = rendered(...given, "podFields=true")
    for (const value of [...Object.values(values), "--pod-fields"]) expect(text).toContain(value)
    expect(text).not.toMatch(/localhost\/|registry\.example\.com|10Gi/)
    expect(objectsIn(text).has("Role immunity-gateway")).toBe(true)
  })
})
