import {
  type ServiceDefinition,
  type ServiceEngine,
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
