"""Packs this environment's pure-Python packages as wheels, so that builds can run pip without PyPI."""
import sys
import sysconfig
from pathlib import Path
from zipfile import ZipFile

site = Path(sysconfig.get_path("purelib"))
names = "asgiref dj_database_url django gunicorn packaging psycopg sqlparse typing_extensions whitenoise"
for name in names.split():
    info = next(site.glob(f"{name}-*.dist-info"))
    metadata = [info / file for file in ("METADATA", "WHEEL", "entry_points.txt")]
    with ZipFile(Path(sys.argv[1], f"{info.stem}-py3-none-any.whl"), "w", strict_timestamps=False) as wheel:
        wheel.writestr(f"{info.name}/RECORD", "")
        for file in [*metadata, site / f"{name}.py", *(site / name).rglob("*")]:
            if file.is_file() and file.suffix != ".pyc":
                wheel.write(file, file.relative_to(site))
