import { isWithin } from "../../lib/file-trees.ts"
import type { Project } from "./project.ts"
import { isTest } from "./source.ts"

const manifest =
  /(^|\/)(package\.json|[\w-]*requirements[\w/-]*\.txt|pyproject\.toml|Pipfile|Gemfile|go\.mod)$/
/** Libraries that run scheduled jobs or poll a chat service inside the process that uses them. */
const runsJobs =
  /(?<![\w-])(node-cron|node-schedule|@nestjs\/schedule|croner|(django-|flask-)?apscheduler|robfig\/cron|gocron|rufus-scheduler|telegraf|grammy|node-telegram-bot-api|aiogram|python-telegram-bot|pyTelegramBotAPI|discord\.(js|py))(?![\w-])/i

/** Why two copies of the code in these folders would do the same work twice. */
export function jobsIn(project: Project, folders: readonly string[]): string | undefined {
  const library = project.files
    .filter(
      (file) => manifest.test(file) && !isTest(file) && (folders.includes(".") || isWithin(file, folders)),
    )
    .map((file) => runsJobs.exec(project.read(file) ?? "")?.[0])
    .find(Boolean)
  return library && `it uses ${library}, so two copies could do the same work twice`
}
