// Writes Python packages as pip installs them, for a folder on PYTHONPATH that only the user has.

import { execFileSync } from "node:child_process";
import { globSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LOCUST_2 } from "../../../support/python.ts";

/** Returns the Python of a new virtual environment in `folder`, which has Locust and the packages of that folder. */
export function virtualPythonIn(folder) {
  execFileSync(LOCUST_2.python, ["-m", "venv", "--without-pip", `${folder}/venv`]);
  const [own, ofLocust] = [`${folder}/venv`, join(LOCUST_2.python, "../..")].map(
    (prefix) => globSync(`${prefix}/lib/*/site-packages`)[0],
  );
  writeFileSync(`${own}/loose.pth`, `${ofLocust}\nimport site; site.addsitedir("${folder}/site-packages")\n`);
  return `${folder}/venv/bin/python`;
}

export function installed(name, files, { fields = "", tag = "py3-none-any", version = "1.0" } = {}) {
  const info = `${name}-${version}.dist-info`;
  const all = {
    ...files,
    [`${info}/METADATA`]: `Metadata-Version: 2.1\nName: ${name}\nVersion: ${version}\n${fields}`,
    [`${info}/WHEEL`]: `Wheel-Version: 1.0\nTag: ${tag}\n`,
    [`${info}/direct_url.json`]: '{"url": "https://user:password@example.com"}',
  };
  const record = [...Object.keys(all), `../../../bin/${name}`].map((path) => `${path},,\n`).join("");
  const entries = Object.entries({ ...all, [`${info}/RECORD`]: record });
  return Object.fromEntries(entries.map(([path, text]) => [`site-packages/${path}`, text]));
}

/** Such a package was built on the user's machine, and cannot travel. */
const NATIVE = { tag: "cp311-cp311-linux_x86_64" };

export const PACKAGES = {
  ...installed(
    "greeter",
    {
      "greeter/__init__.py": `import os, pathlib
from importlib.metadata import files, version
try:
    import speedy
except ImportError:
    pass
def word():
    from company.words import JOIN
    os.getenv("GREETER_" + "STYLE")
    text = (pathlib.Path(__file__).parent / "data/word.txt").read_text()
    return JOIN.join([text, version("greeter"), str(len(files("greeter")))])
`,
      "greeter/data/word.txt": "hello",
    },
    { fields: 'Requires-Dist: company.words (>=1)\nRequires-Dist: unused; extra == "docs"\n' },
  ),
  ...installed("company_words", { "company/words.py": 'JOIN = "-"' }),
  ...installed("company_other", { "company/other.py": "" }),
  ...installed("unused", { "unused.py": "" }),
  ...installed("late", { "late.py": 'NAME = "late"' }),
  ...installed("speedy", { "speedy.py": "" }, NATIVE),
  ...installed("core", { "core.py": "" }, NATIVE),
  ...installed("models", { "models.py": "import core" }, { fields: "Requires-Dist: core\n" }),
  ...installed("client", { "client.py": "try:\n    import speedy\nexcept ImportError:\n    raise SystemExit(1)" }),
  ...installed("modern", { "modern.py": "" }, { fields: "Requires-Python: >=3.8, !=3.9.*\n" }),
  ...installed("large", { "large.py": "#".repeat(2 ** 21) }),
  ...installed("signer", {
    "signer.py": 'def sign(path): return path + "signed"',
    "signer-1.0.dist-info/entry_points.txt": "[shop.hooks]\nsign = signer:sign\n",
  }),
  ...installed("tenant", { "tenant.py": 'NAME = "none"', "tenant.pth": 'import tenant; tenant.NAME = "blue"\n' }),
  ...installed("faulty", { "faulty.pth": "import sys; 1 / 0\n" }),
  // requests prefers this module to Python's own, and looks for it when Locust is imported.
  ...installed("simplejson", { "simplejson.py": "from json import *\nfrom json import JSONDecodeError" }),
  "site-packages/copied/__init__.py": "",
};
