import { parse } from "yaml"
import { servicesPolicy } from "../config/services.ts"
import {
  type ServiceDefinition,
  type ServiceEngine,
  type ServicePolicy,
  type ServiceSpec,
  serviceEngines,
} from "../core/model/services.ts"

export const engineDefinition = (
  engine: ServiceEngine,
  more: Partial<ServiceDefinition> = {},
): ServiceDefinition => ({
  ...{ engine, port: serviceEngines[engine].port, volumes: [], env: {}, args: [] },
  ...more,
})

export const serviceSpec = (definition: ServiceDefinition, more: Partial<ServiceSpec> = {}): ServiceSpec => ({
  ...{ region: "production", name: "db", server: "local", definition, appliedAt: 0, state: "running" },
  ...{ hasData: false, isPreview: false, prefersImage: false },
  ...more,
})

/** Reads the value of `services`, in which `<url>` stands for a placeholder. */
export const declaredIn = (yaml: string): readonly ServicePolicy[] =>
  servicesPolicy(parse(yaml.replaceAll(/<(\w+)>/g, (_, name) => `\${${name}}`))).services ?? []
