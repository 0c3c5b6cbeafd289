/** All builders: one file and one line each. */
export { addressesIn, dockerBuilder, groupArtifacts, objectionTo, treesOfImages } from "./docker.ts"
export { machineImageBuilder } from "./machine-image.ts"
export { processBuilder } from "./process.ts"
export { provenancesIn } from "./provenance.ts"
