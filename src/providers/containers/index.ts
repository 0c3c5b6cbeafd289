/** All container engines: one file and one line each. */
export { type DockerEngineParts, dockerEngine } from "./docker.ts"
export { engineSockets, findEngine } from "./find-engine.ts"
export { groupEngine } from "./group-engine.ts"
export { registryImages } from "./registry-images.ts"
export { type SidecarSpec, Sidecars } from "./sidecars.ts"
