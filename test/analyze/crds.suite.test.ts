import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { Value } from "typebox/value"
import { it } from "vitest"
import { parseAllDocuments } from "yaml"
import { connection } from "./connection.ts"

const crds = process.env.IMMUNITY_CRDS
for (const name of ["argo-rollouts", "flagger"])
  it.skipIf(!crds)(`the ${name} connection matches its CRD in the folder IMMUNITY_CRDS`, () => {
    const { kind, spec } = connection(name)
    const crd = parseAllDocuments(readFileSync(`${crds}/${name}.yaml`, "utf8"))
      .map((document) => document.toJS())
      .find((one) => one?.spec.names.kind === kind)
    // Kubernetes would silently drop an unknown field.
    const schema = JSON.parse(
      JSON.stringify(crd.spec.versions[0].schema.openAPIV3Schema.properties.spec),
      (_, value) =>
        value?.properties && !value["x-kubernetes-preserve-unknown-fields"]
          ? { additionalProperties: false, ...value }
          : value,
    )
    assert.deepEqual([...Value.Errors(schema, spec)], [])
    assert.ok(!Value.Check(schema, { ...spec, unknown: 1 }))
  })
