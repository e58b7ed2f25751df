// Tests that an assertion library finds the line of its caller in `Error.stack`.
// Process: its own, because it sets the hook for stacks, as a sandbox does.

import assert from "node:assert/strict";
import { it } from "node:test";
import { pathToFileURL } from "node:url";
import { shownStackOf } from "../../../../node/engine/javascript/stacks.ts";
import { compileScript } from "../../../../node/tools/k6/loader/compile/compile.ts";
import { inspectScript } from "../../../../node/tools/k6/runtime/inspect.ts";
import { project } from "../../../support/line-client.ts";

const { prepareStackTrace } = Error;
Error.prepareStackTrace = (error, sites) => shownStackOf(error, prepareStackTrace(error, sites));

const LIBRARY = `const own = import.meta.resolve("./");
  export const caller = () => new Error().stack.match(/(file|https):[^)\\n]+/g).find((place) => !place.startsWith(own));`;

for (const specifier of ["./lib/assert.js", "https://modules.invalid/1.0/assert.js"]) {
  it(`${specifier} tells its own frames by import.meta.resolve()`, async () => {
    const main = `import { caller } from "${specifier}";\nconsole.log(caller());\nexport default () => {};`;
    const file = project({ "main.js": main, "lib/assert.js": LIBRARY });
    const { bundle } = await compileScript(file, { fetchUrl: async (url) => ({ url, text: LIBRARY }) });
    const lines = [];
    await inspectScript(bundle, {}, assert.fail, ({ text }) => lines.push(text.replace(/:\d+$/, "")));
    assert.deepEqual(lines, [`${pathToFileURL(file)}:2`]);
  });
}
