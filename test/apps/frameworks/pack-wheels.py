"""Packs packages of this environment as wheels, so that builds can run pip without PyPI: FOLDER NAME..."""
import sys
import sysconfig
from pathlib import Path
from zipfile import ZipFile

site = Path(sysconfig.get_path("purelib"))
for name in sys.argv[2:]:
    info = next(site.glob(f"{name}-*.dist-info"))
    metadata = [info / file for file in ("METADATA", "WHEEL", "entry_points.txt")]
    with ZipFile(Path(sys.argv[1], f"{info.stem}-py3-none-any.whl"), "w", strict_timestamps=False) as wheel:
        wheel.writestr(f"{info.name}/RECORD", "")
        for file in [*metadata, site / f"{name}.py", *(site / name).rglob("*")]:
            if file.is_file() and file.suffix != ".pyc":
                wheel.write(file, file.relative_to(site))
