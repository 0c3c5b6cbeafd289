// The build replaces this module with a bundle, because loading TypeBox's 370 modules takes longer than Node's start.
// Remote commands import everything that depends on TypeBox from here.
export { incidentFindings } from "../../api/contract/commands/learning.ts"
export { maxPageLength } from "../../api/contract/commands/operations.ts"
export { type CommandName, commands } from "../../api/contract/commands.ts"
export {
  type ConfigurationView,
  configurationLimits,
  isReservedVariable,
} from "../../api/contract/configuration.ts"
