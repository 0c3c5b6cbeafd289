import { deepEqual } from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { readdirSync, realpathSync } from "node:fs"
import { basename, join } from "node:path"
import { until } from "../../../src/testing/wait.ts"
import { buildBaseImage } from "../../../src/tools/containers/base-image.ts"
import { fetchedPrograms } from "../../support/fetched.ts"
import type { Project } from "../project.ts"
import { request } from "../traffic.ts"
import type { Framework } from "./framework.ts"

export const python: string = join(fetchedPrograms("django", "IMMUNITY_DJANGO"), "python")

const packages =
  "asgiref dj_database_url django gunicorn packaging psycopg sqlparse typing_extensions whitenoise"

export const django = (storage: "postgres" | "sqlite"): Framework => ({
  storage,
  hasWorker: true,
  secretKey: "SECRET_KEY",
  paths: ["/status", "/admin/login/", "/static/admin/css/base.css"],
  async generate(project, { tools, engine }) {
    await project.run(python, "-m", "django", "startproject", "shop", ".")
    await manage(project, "startapp", "notes")
    await project.run(python, join(import.meta.dirname, "pack-wheels.py"), tools, ...packages.split(" "))
    project.write({
      ...sources,
      "requirements.txt": `--no-index\n--find-links ${tools}\ndjango\ngunicorn\nwhitenoise\n${storage === "postgres" ? "psycopg\ndj-database-url\n" : ""}`,
    })
    configure(project, storage)
    project.isApi = true
    await manage(project, "makemigrations")
    if (!engine) return
    const library = `/usr/lib/${basename(realpathSync("/usr/bin/python3"))}`
    const base = await buildBaseImage(engine.socket, [
      "/usr/bin/sh",
      "/usr/bin/python3",
      ...readdirSync(library)
        .filter((name) => !name.startsWith("config-"))
        .map((name) => join(library, name)),
      "/usr/share/zoneinfo/UTC",
    ])
    project.write({ Dockerfile: `FROM ${base}\nWORKDIR /app\nCOPY . .\n` })
  },
  async upgrade(project) {
    project.replace("notes/__init__.py", "v1", "v2")
    project.append("notes/models.py", "    priority = models.IntegerField(db_default=0)\n")
    await manage(project, "makemigrations")
  },
  addBug: (project) => project.replace("notes/views.py", "objects.last()", "objects.newest()"),
  async verify({ url }, expected) {
    deepEqual(JSON.parse((await request(`${url}/status`)).text), expected)
    // The previous workers may take a few more jobs while they are being replaced.
    await until(
      "a worker of this release",
      async () => {
        const name = randomUUID()
        await request(`${url}/notes`, { method: "POST", body: name })
        const worker = await until(
          "the job",
          async () => (await request(`${url}/worker?note=${name}`)).text || false,
        )
        return worker === `${expected.version} ${expected.secret}`
      },
      60_000,
    )
  },
})

const manage = (project: Project, ...args: readonly string[]): Promise<string> =>
  project.run("env", "SECRET_KEY=development", python, "manage.py", ...args)

function configure(project: Project, storage: "postgres" | "sqlite"): void {
  const edit = (from: string | RegExp, to: string): void => project.replace("shop/settings.py", from, to)
  edit("from pathlib", 'import logging, os\nlogging.basicConfig(format="%(levelname)s %(message)s")\n$&')
  edit(/^SECRET_KEY = .*/m, 'SECRET_KEY = os.environ["SECRET_KEY"]')
  edit("DEBUG = True", "DEBUG = False")
  edit("ALLOWED_HOSTS = []", 'ALLOWED_HOSTS = ["shop.example.com", "localhost", "127.0.0.1"]')
  edit("INSTALLED_APPS = [", '$&\n    "notes",')
  edit(/SecurityMiddleware.,/, '$&\n    "whitenoise.middleware.WhiteNoiseMiddleware",')
  edit(/^STATIC_URL.*/m, '$&\nSTATIC_ROOT = BASE_DIR / "staticfiles"')
  if (storage === "postgres")
    edit(
      /^DATABASES = .*?^}/ms,
      'import dj_database_url\nDATABASES = {"default": dj_database_url.config(conn_max_age=600)}',
    )
  else
    edit(
      /db\.sqlite3.,/,
      '$&\n        "OPTIONS": {"init_command": "PRAGMA journal_mode=WAL", "transaction_mode": "IMMEDIATE"},',
    )
  project.replace(
    "shop/urls.py",
    "urlpatterns = [",
    'from notes import views\n$&\n    path("status", views.status), path("notes", views.notes), path("worker", views.worker),',
  )
}

const sources: Readonly<Record<string, string>> = {
  ".gitignore": "__pycache__\ndb.sqlite3*\n",
  Procfile: "web: gunicorn shop.wsgi\nworker: python manage.py process_notes\n",
  "notes/__init__.py": 'VERSION = "v1"\n',
  "notes/models.py": `from django.db import models

class Note(models.Model):
    name = models.TextField(db_index=True)
    worker = models.TextField(default="", db_index=True)
`,
  "notes/views.py": `from django.conf import settings
from django.http import HttpResponse, JsonResponse
from django.views.decorators.csrf import csrf_exempt
from notes import VERSION
from notes.models import Note

def status(request):
    Note.objects.last()
    return JsonResponse({"version": VERSION, "secret": settings.SECRET_KEY})

@csrf_exempt
def notes(request):
    if request.method == "POST":
        Note.objects.create(name=request.body.decode())
        return HttpResponse(status=201)
    return JsonResponse([note.name for note in Note.objects.all()], safe=False)

def worker(request):
    return HttpResponse(Note.objects.get(name=request.GET["note"]).worker)
`,
  "notes/management/commands/process_notes.py": `import time
from django.conf import settings
from django.core.management.base import BaseCommand
from notes import VERSION
from notes.models import Note

class Command(BaseCommand):
    def handle(self, **options):
        while True:
            for note in Note.objects.filter(worker=""):
                note.worker = f"{VERSION} {settings.SECRET_KEY}"
                note.save()
            time.sleep(0.5)
`,
}
