import type { Project } from "../project.ts"
import { type Application, forms, notesVisitor } from "./application.ts"

const controller = "src/notes.controller.ts"

/** Sessions use the memory store of express-session, as in Nest's guide. */
export async function generateNest(project: Project): Promise<undefined> {
  const flags =
    "--directory . --skip-install --skip-git --skip-tests --skip-skills --no-observe --package-manager npm"
  await project.run("npx", "--yes", "@nestjs/cli@latest", "new", "notes", ...flags.split(" "))
  await project.run(
    "npm",
    "install",
    "--package-lock-only",
    "--ignore-scripts",
    "--no-audit",
    "express-session",
    "@types/express-session",
  )
  project.replace("src/main.ts", /^/, "import session from 'express-session';\n")
  project.replace(
    "src/main.ts",
    "  await app.listen",
    "  app.use(session({ secret: 'tests', resave: false, saveUninitialized: false }));\n$&",
  )
  project.replace("src/app.module.ts", /^/, "import { NotesController } from './notes.controller.js';\n")
  project.replace("src/app.module.ts", "[AppController]", "[AppController, NotesController]")
  project.write({
    ".gitignore": "/node_modules\n/dist\n/uploads\n",
    [controller]: `import { appendFileSync, readFileSync } from 'node:fs';
import { Body, Controller, Get, Post, Redirect, Session } from '@nestjs/common';

type Values = Record<string, string>;
const file = 'uploads/notes.txt';

@Controller()
export class NotesController {
  @Get('about')
  about() {
    return 'version-1 ' + JSON.parse('{}');
  }

  @Get('login')
  login() {
    return '${forms.signIn}';
  }

  @Post('login')
  @Redirect('/notes', 303)
  signIn(@Body() body: Values, @Session() session: Values) {
    session.user = body.user;
  }

  @Get('notes')
  notes(@Session() { user }: Values) {
    if (!user) return 'Please sign in';
    const notes = readFileSync(file, { encoding: 'utf8', flag: 'a+' });
    return '${forms.notes}'.replace('NAME', user).replace('NOTES', notes);
  }

  @Post('notes')
  @Redirect('/notes', 303)
  add(@Body() { note }: Values, @Session() { user }: Values) {
    if (user) appendFileSync(file, note + '\\n');
  }
}
`,
  })
  return undefined
}

export const nestjs: Application = {
  name: "nestjs",
  needs: [],
  generate: ({ project }) => generateNest(project),
  ...notesVisitor(),
  paths: ["/about", "/login", "/"],
  versionFile: controller,
  addBug: (project) => project.replace(controller, "'{}'", "'{'"),
}
