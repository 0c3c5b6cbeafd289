import type { Page } from "playwright-core"
import type { Machine } from "../machine.ts"
import type { Project } from "../project.ts"

/** The actions of a user in a browser whose base URL is the application's. */
export type Visitor = {
  readonly signIn: (page: Page) => Promise<void>
  readonly isSignedIn: (page: Page) => Promise<boolean>
  /** Stores a text, and resolves with whether the application acknowledged that. */
  readonly write: (page: Page, text: string) => Promise<boolean>
  /** A text that contains everything that was stored. */
  readonly read: (page: Page) => Promise<string>
}

export type Setup = {
  readonly project: Project
  readonly machine: Machine
  readonly cleanup: AsyncDisposableStack
}

/** An application that is deployed with the file that `immunity init` writes. */
export type Application = Visitor & {
  readonly name: string
  /** Files that must exist on this machine. */
  readonly needs: readonly string[]
  readonly isImage?: boolean
  /** Creates the project, and returns the configuration that it needs. */
  readonly generate: (setup: Setup) => Promise<Readonly<Record<string, string>> | undefined>
  /** Runs once in production, as its owner would before the first user comes. */
  readonly install?: (page: Page) => Promise<void>
  /** One line for each table of a database server, which changes with its rows. */
  readonly checksums?: () => Promise<readonly string[]>
  /** Public pages. The first one shows the version. */
  readonly paths: readonly [string, ...string[]]
  /** The file with the text `version-1`, which the good release changes. */
  readonly versionFile: string
  /** Adds a mistake that makes requests fail. */
  readonly addBug: (project: Project) => void
  /** Adds a mistake that ends each instance two minutes after its start. */
  readonly addCrash?: (project: Project) => void
}

/** The pages of the feature that is added to generated projects. `NAME` and `NOTES` are to be replaced. */
export const forms = {
  signIn: '<form method="post"><input name="user"><button>Sign in</button></form>',
  notes:
    '<p>Signed in as NAME</p><form method="post"><input name="note"><button>Add</button></form><pre>NOTES</pre>',
} as const

/** `suffix` ends the paths of the two pages. */
export const notesVisitor = (suffix = ""): Visitor => {
  const isSignedIn = async (page: Page): Promise<boolean> => {
    await page.goto(`/notes${suffix}`)
    return (await page.content()).includes("Signed in as ana")
  }
  return {
    isSignedIn,
    async signIn(page) {
      await page.goto(`/login${suffix}`)
      await submit(page, "[name=user]", "ana")
    },
    async write(page, text) {
      if (!(await isSignedIn(page))) return false
      await submit(page, "[name=note]", text)
      return (await page.content()).includes(text)
    },
    read: async (page) => ((await isSignedIn(page)) ? page.content() : ""),
  }
}

/** Fills in the last field of a form, sends it, and waits for the next page. */
export async function submit(page: Page, field: string, text: string): Promise<void> {
  await page.fill(field, text)
  await Promise.all([
    page.waitForEvent("load", { timeout: 90_000 }),
    page.press(field, "Enter", { timeout: 90_000 }),
  ])
}
