// Runs ruff and mypy, with the settings in pyproject.toml.

import assert from "node:assert/strict";
import { it } from "node:test";
import { shell } from "../../../support/cli.ts";
import { LOCUST_2 } from "../../../support/python.ts";

for (const command of ["ruff check", "ruff format --check", "mypy"]) {
  it(`passes ${command}`, LOCUST_2, async () => {
    const { code, stdout, stderr } = await shell(`"${LOCUST_2.python}" -m ${command}`);
    assert.equal(code, 0, stdout + stderr);
  });
}
