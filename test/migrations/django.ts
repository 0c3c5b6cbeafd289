import { execFileSync } from "node:child_process"
import { cpSync, globSync } from "node:fs"
import { join, relative } from "node:path"
import { fetchedPrograms } from "../support/fetched.ts"
import type { Change, Framework } from "./framework.ts"

const fetchedPython = join(fetchedPrograms("django", "IMMUNITY_DJANGO"), "python")
const python = "/usr/bin/python3"
const packages =
  "asgiref dj_database_url django gunicorn packaging psycopg{,-*} sqlparse typing_extensions.py"

const runPython = (query: string): string =>
  `migrations.RunPython(lambda apps, _: apps.get_model("shop", ${query})`

const operations: Readonly<Record<Change, readonly string[]>> = {
  unique: ['migrations.AlterField("user", "email", models.CharField(max_length=100, unique=True))'],
  required: ['migrations.AddField("order", "currency", models.CharField(max_length=3, default="EUR"))'],
  rename: ['migrations.RenameField("order", "note", "comment")'],
  update: [runPython('"Order").objects.update(price=0)')],
  cascade: [runPython('"User").objects.filter(id__gt=18).delete()')],
  rewrite: ['migrations.AlterField("order", "price", models.BigIntegerField())'],
  good: [
    'migrations.AddField("order", "cents", models.IntegerField(null=True))',
    'migrations.AlterField("order", "note", models.CharField(max_length=250))',
    runPython('"Order").objects.update(cents=models.F("price") * 100)'),
  ],
}

export const django: Framework = {
  name: "Django",
  needs: [fetchedPython, python],
  vendor(repository) {
    const where = 'import sysconfig; print(sysconfig.get_path("purelib"))'
    const site = execFileSync(fetchedPython, ["-c", where], { encoding: "utf8" }).trim()
    const filter = (path: string) => !/__pycache__|django\/contrib|locale\/\w+\//.test(relative(site, path))
    for (const name of globSync(packages.split(" "), { cwd: site }))
      cpSync(join(site, name), join(repository, name), { recursive: true, filter })
    // A release is read-only, so each process would compile Django again.
    execFileSync(python, ["-m", "compileall", "-q", "--invalidation-mode=unchecked-hash", repository])
  },
  start: `${python} -m gunicorn shop.wsgi`,
  migrate: `${python} -m django migrate --settings shop.settings`,
  migration: (change) => ({
    "shop/migrations/0002_change.py": `from django.db import migrations, models

class Migration(migrations.Migration):
    dependencies = [("shop", "0001_initial")]
    operations = [${operations[change].join(", ")}]
`,
  }),
  additive: {
    "shop/migrations/0003_add.py": `from django.db import migrations, models

class Migration(migrations.Migration):
    dependencies = [("shop", "0002_change")]
    operations = [
        migrations.CreateModel("Coupon", [("id", models.AutoField(primary_key=True))]),
        migrations.AddField("order", "coupon", models.ForeignKey("shop.Coupon", models.SET_NULL, null=True)),
        migrations.AddField("order", "items", models.PositiveIntegerField(db_default=1)),
        migrations.AlterField("user", "email", models.CharField(max_length=200, db_index=True)),
    ]
`,
  },
  sources: {
    "shop/__init__.py": "",
    "shop/settings.py": `import dj_database_url

SECRET_KEY = "unused"
ALLOWED_HOSTS = ["*"]
INSTALLED_APPS = ["shop"]
ROOT_URLCONF = "shop.urls"
USE_I18N = False
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {"default": dj_database_url.config(default="sqlite:///data/shop.db", conn_max_age=600)}
if "sqlite" in DATABASES["default"]["ENGINE"]:
    DATABASES["default"]["OPTIONS"] = {"transaction_mode": "IMMEDIATE", "timeout": 20}
`,
    "shop/wsgi.py": `import os
from django.core.wsgi import get_wsgi_application

os.environ["DJANGO_SETTINGS_MODULE"] = "shop.settings"
application = get_wsgi_application()
`,
    "shop/models.py": `from django.db import models

class User(models.Model):
    email = models.CharField(max_length=100)

    class Meta:
        db_table = "users"

class Order(models.Model):
    user = models.ForeignKey(User, models.CASCADE)
    note = models.CharField(max_length=200)
    price = models.IntegerField()

    class Meta:
        db_table = "orders"
`,
    "shop/urls.py": `from django.http import HttpResponse, JsonResponse
from django.urls import path
from shop.models import Order

def index(request):
    return JsonResponse([order.note for order in Order.objects.order_by("-id")[:10]], safe=False)

def create(request):
    Order.objects.create(user_id=1, note=request.body.decode(), price=5)
    return HttpResponse(status=201)

urlpatterns = [path("", index), path("notes", create), path("healthz", lambda _: HttpResponse())]
`,
    "shop/migrations/__init__.py": "",
    "shop/migrations/0001_initial.py": `from django.db import migrations, models

class Migration(migrations.Migration):
    operations = [
        migrations.CreateModel("User", [
            ("id", models.AutoField(primary_key=True)),
            ("email", models.CharField(max_length=100)),
        ], {"db_table": "users"}),
        migrations.CreateModel("Order", [
            ("id", models.AutoField(primary_key=True)),
            ("user", models.ForeignKey("shop.User", models.CASCADE)),
            ("note", models.CharField(max_length=200)),
            ("price", models.IntegerField()),
        ], {"db_table": "orders"}),
    ]
`,
  },
}
