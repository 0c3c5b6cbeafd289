import type { Command } from "commander"
import { addAccessCommands } from "./access/commands.ts"
import { addAnalyzeCommands } from "./analyze-commands.ts"
import { addAuditCommands } from "./audit-commands.ts"
import { addCertificateCommands } from "./certificate-commands.ts"
import { addCompareCommand } from "./compare-command.ts"
import { addConfigCommands } from "./config-commands.ts"
import { addDriverCommand } from "./driver-command.ts"
import { addImageKeyCommand } from "./image-key-command.ts"
import { addImportCommand } from "./import-command.ts"
import { addJudgeCommands } from "./judge-commands.ts"
import { addLearningCommands } from "./learning-commands.ts"
import { addMetricKeyCommand } from "./metric-key-command.ts"
import { addServiceCommand } from "./service/command.ts"
import { addServiceDataCommands } from "./services/commands.ts"
import { addSimulateCommand } from "./simulate-command.ts"
import { addWebhookCommands } from "./webhook-commands.ts"

/** Commands that work on local files or on the data folder of a server. */
export function addLocalCommands(program: Command): void {
  addAnalyzeCommands(program)
  addCertificateCommands(program)
  addCompareCommand(program)
  addConfigCommands(program)
  addAuditCommands(program)
  addDriverCommand(program)
  addImageKeyCommand(program)
  addImportCommand(program)
  addJudgeCommands(program)
  addLearningCommands(program)
  addMetricKeyCommand(program)
  addAccessCommands(program)
  addServiceCommand(program)
  addServiceDataCommands(program)
  addSimulateCommand(program)
  addWebhookCommands(program)
}
