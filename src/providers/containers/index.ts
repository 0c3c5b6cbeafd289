/** All container engines: one file and one line each. */
export { dockerEngine } from "./docker.ts"
export { engineSockets, findEngine } from "./find-engine.ts"
export { registryImages } from "./registry-images.ts"
