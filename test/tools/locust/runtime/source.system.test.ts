// Checks what the adapter concludes from the source of a locustfile.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";
import { LOCUST_2 } from "../../../support/python.ts";
import { folderWith } from "../command/support.ts";

function evaluate(sources, code, variables = {}) {
  const cwd = folderWith(Object.fromEntries(sources.map((source, i) => [`${i}.py`, source])));
  const env = { ...variables, PYTHONPATH: join(import.meta.dirname, "../../../../node/tools/locust/runtime/python") };
  const program = `import json\n${code}\nprint(json.dumps([of(f"{i}.py") for i in range(${sources.length})]))`;
  const results = JSON.parse(execFileSync(LOCUST_2.python, ["-B", "-c", program], { cwd, env }));
  return Object.fromEntries(sources.map((source, i) => [source, results[i]]));
}

it("counts a name only on Locust's own objects, however those are named and passed", LOCUST_2, () => {
  const kinds = {
    "Settings.worker_count; self.test_start = 1; options.master; bus.register_message(); getattr(a, 'worker_index')":
      null,
    "def f(runner): runner.worker_count": null,
    "def f(self):\n self.runner = Job()\n self.runner.worker_count": null,
    "def f(e): r = e.runner\ndef g(r): r.worker_count": null,
    "class WorkerRunner: pass\nWorkerRunner(); print('MasterRunner')": null,
    "e.runner.worker_index": "data",
    "def f(e):\n r, c = e.runner, Config()\n r.clients; c.worker_count": "runners",
    "def f(runner, **_): g(1, runner)\ndef g(a, b): b.register_message()": "data",
    "class A:\n def __init__(self, x): self.y = x\n def m(self): self.y.worker_count\nA(x=e.runner)": "data",
    "def f(): return kw['runner']\ngetattr(f(), 'worker_index', 0)": "data",
    "def f(e):\n global R\n R = e.runner or None\ndef g(): spawn(h, R)\ndef h(x): x.worker_index": "data",
    "given = e.parsed_options\ngiven.master": "runners",
    "type(x).__name__ == 'WorkerRunner'": "runners",
    "from locust.runners import MasterRunner as Boss": "runners",
    "from locust import events as hooks\nhooks.test_start.add_listener(f)": "events",
    "from locust import *\nevents.quitting.add_listener(f)": "events",
  };
  const code = `from loadswarm_locust.distributed import use_of_master
def of(file): return (use_of_master([file], []) or {}).get("kind")`;
  assert.deepEqual(evaluate(Object.keys(kinds), code), kinds);
});

it("finds the variables that a file reads, and not all that it copies", LOCUST_2, () => {
  const names = {
    "import os\ndef f(): os.getenv('A'), os.environ['B'], os.environ.get('C'), 'D' in os.environ, 'GET'": "A B C D",
    "import os\nos.getenv('secret'.upper())": "SECRET",
    "import os\ndict(os.environ); os.environ['new'] = ''": "new",
    "import os\ndef f(n): os.getenv(f'TOKEN_{n}')\ndef g(): f('AREA')": "AREA TOKEN_",
    "import os\nos.path.expanduser('~')": "",
    "BaseSettings = object\nclass S(BaseSettings): base_url: str": "BASE_URL",
  };
  const code = `from loadswarm_locust.project_files import trees_of
from loadswarm_locust.variables import Reads
import os
plain = type(os.environ).__getitem__
def of(file):
    type(os.environ).__getitem__ = plain
    reads = Reads()
    exec(compile(open(file).read(), file, "exec"), {})
    return " ".join(sum(reads.collect(trees_of([file]), [file]).values(), []))`;
  assert.deepEqual(evaluate(Object.keys(names), code, { SECRET: "s", HOME: "/" }), names);
});
