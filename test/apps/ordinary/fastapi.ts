import { join } from "node:path"
import { fetchedPrograms } from "../../support/fetched.ts"
import { type Application, forms, notesVisitor, type Setup } from "./application.ts"

const python = join(fetchedPrograms("fastapi", "IMMUNITY_FASTAPI"), "python")

const packages =
  "annotated_doc annotated_types anyio click fastapi h11 idna itsdangerous pydantic pydantic_core python_multipart starlette typing_extensions typing_inspection uvicorn"

/** FastAPI has no generator, so this follows the layout of its tutorial. */
async function generateFastApi({ project, machine }: Setup): Promise<Record<string, string>> {
  await project.run(
    python,
    join(import.meta.dirname, "../frameworks/pack-wheels.py"),
    machine.tools,
    ...packages.split(" "),
  )
  project.write({
    "requirements.txt": `--no-index\n--find-links ${machine.tools}\nfastapi\nuvicorn\nitsdangerous\npython-multipart\n`,
    "app/__init__.py": "",
    "app/main.py": `import os
import sqlite3
from contextlib import closing

from fastapi import FastAPI, Form, Request
from fastapi.responses import HTMLResponse, RedirectResponse
from starlette.middleware.sessions import SessionMiddleware

app = FastAPI(default_response_class=HTMLResponse)
app.add_middleware(SessionMiddleware, secret_key=os.environ["SESSION_SECRET"])


def query(sql, *values):
    with closing(sqlite3.connect(os.environ.get("NOTES_FILE", "notes.db"))) as db, db:
        return db.execute(sql, values).fetchall()


query("create table if not exists notes (text)")


@app.get("/")
def home():
    return "Notes"


@app.get("/about")
def about():
    return f"version-1 has {len(query('select text from notes'))} notes"


@app.get("/login")
def login():
    return '${forms.signIn}'


@app.post("/login")
def sign_in(request: Request, user: str = Form()):
    request.session["user"] = user
    return RedirectResponse("/notes", 303)


@app.get("/notes")
def notes(request: Request):
    if "user" not in request.session:
        return RedirectResponse("/login", 303)
    page = '${forms.notes}'
    return page.replace("NAME", request.session["user"]).replace("NOTES", str(query("select * from notes")))


@app.post("/notes")
def add(request: Request, note: str = Form()):
    if "user" in request.session:
        query("insert into notes values (?)", note)
    return RedirectResponse("/notes", 303)
`,
  })
  return { SESSION_SECRET: "a long secret for tests" }
}

export const fastapi: Application = {
  name: "fastapi",
  needs: [python],
  generate: generateFastApi,
  ...notesVisitor(),
  paths: ["/about", "/login", "/openapi.json"],
  versionFile: "app/main.py",
  addBug: (project) => project.replace("app/main.py", "select text from", "select title from"),
}
