// Checks the order in which a Python is looked for.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { findPython } from "../../../../node/engine/programs/find-python.ts";
import { temporaryFolder } from "../../../support/cli.ts";

it("prefers the flag, the variable, the virtual environment, the Python of locust, and then python3", (t) => {
  const root = temporaryFolder();
  t.after(() => rmSync(root, { recursive: true }));
  const program = (name, text = "") => {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text, { mode: 0o755 });
    return join(root, name);
  };
  const env = { PATH: join(root, "bin") };
  assert.throws(() => findPython(null, env), /needs Python/);
  assert.equal(program("bin/python3"), findPython(null, env));
  const ofLocust = program("pipx/python3.12");
  program("bin/locust", `#!${ofLocust}\n`);
  assert.equal(findPython(null, env), ofLocust);
  const withSpace = program("my env/python");
  program("bin/locust", `#!/bin/sh\n'''exec' "${withSpace}" "$0" "$@"\n`);
  assert.equal(findPython(null, env), withSpace);
  env.VIRTUAL_ENV = join(root, "venv");
  assert.equal(program("venv/bin/python"), findPython(null, env));
  env.LOADSWARM_PYTHON = program("other");
  assert.equal(findPython(null, env), env.LOADSWARM_PYTHON);
  assert.equal(findPython("python3", env), join(root, "bin/python3"));
  assert.throws(() => findPython(root, env), /there is no Python at/);
});

it("refuses Windows, and points to WSL", () => {
  assert.throws(() => findPython(process.execPath, {}, "win32"), { code: "CONFIG_INVALID", hint: /WSL/ });
});
