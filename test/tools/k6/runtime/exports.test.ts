// Compares the built-in modules with the declarations in @types/k6.

import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { BUILT_IN_MODULES } from "../../../../node/tools/k6/runtime/modules.ts";
import { startTarget } from "../../../engine/support.ts";
import { load } from "./support.ts";

const TYPES = fileURLToPath(new URL("../../../../node_modules/@types/k6", import.meta.url));

/** `k6/options` has only types. */
const ABSENT = ["k6/options"];

const fileOf = (specifier) => join(TYPES, specifier.slice("k6".length), "index.d.ts");
const declarationsOf = (specifier) => readFileSync(fileOf(specifier), "utf8").replace(/\/\*.*?\*\//gs, "");

/** Returns the names of the members of a declaration, such as `interface Response`. */
function membersOf(specifier, declaration) {
  const [, body] = new RegExp(`${declaration}\\b[^{]*\\{\\n(.*?)\\n\\}`, "s").exec(declarationsOf(specifier));
  const names = [...body.matchAll(/^ {4}"?(\w+)"?[?:(<]/gm)].map(([, name]) => name);
  assert.ok(names.length > 0, declaration);
  return names.filter((name) => name !== "constructor");
}

test("every module of k6 is built in, or known to be absent", () => {
  const declared = globSync("**/index.d.ts", { cwd: TYPES }).map((file) => join("k6", dirname(file)));
  assert.deepEqual(declared.filter((name) => !BUILT_IN_MODULES.includes(name)).sort(), ABSENT);
});

test("every module has the values that k6 declares, by name and in its default export", async () => {
  await using target = await startTarget();
  const typed = BUILT_IN_MODULES.filter((specifier) => existsSync(fileOf(specifier)));
  const exported = (specifier) =>
    [...declarationsOf(specifier).matchAll(/^export (?:function|const|class|enum) (\w+)/gm)].map(([, name]) => name);
  // These two are only types, which k6 itself does not export.
  const isValue = (specifier, name) =>
    !["k6/experimental/fs File", "k6/html NodeType"].includes(`${specifier} ${name}`);
  const expected = {
    ...Object.fromEntries(
      typed.flatMap((specifier, i) => {
        const names = exported(specifier).filter((name) => isValue(specifier, name));
        return [
          [`m${i}`, names],
          [`m${i}.default`, names],
        ];
      }),
    ),
    [`http.get("${target.url}")`]: membersOf("k6/http", "interface Response"),
    "http.cookieJar()": membersOf("k6/http", "class CookieJar"),
    'http.file("")': membersOf("k6/http", "class FileData"),
    counter: membersOf("k6/metrics", "class Metric"),
    [`m${typed.indexOf("k6/secrets")}.default`]: membersOf("k6/secrets", "const _default"),
    ...Object.fromEntries(
      ["scenario", "instance", "test", "vu"].map((name) => [
        `exec.${name}`,
        membersOf("k6/execution", `const ${name}`),
      ]),
    ),
  };
  const comparisons = Object.entries(expected).map(
    ([code, names]) => `compare(${JSON.stringify(code)}, ${code}, ${JSON.stringify(names)});`,
  );
  using script = await load(`${typed.map((specifier, i) => `import * as m${i} from "${specifier}";`).join("")}
    const counter = new Counter("hits");
    const compare = (code, object, names) => names.forEach((name) => object[name] === undefined && console.log(code, name));
    export default function () { ${comparisons.join("\n")} console.log("compared"); }`);
  await script.iterate();
  assert.ok(Object.values(expected).flat().length > 150);
  assert.deepEqual(script.logs, ["compared"]);
});
