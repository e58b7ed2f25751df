// Tests that a command does not pay for packages that it does not use.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { test } from "node:test";

test("reading the command line loads no package", async () => {
  const packages = new Set();
  const hooks = registerHooks({
    load(url, context, next) {
      if (url.includes("/node_modules/")) packages.add(url.split("/node_modules/").at(-1).split("/")[0]);
      return next(url, context);
    },
  });
  await import("../../node/cli/cli.ts");
  await import("../../node/tools/table.ts");
  hooks.deregister();
  assert.deepEqual([...packages], []);
});
