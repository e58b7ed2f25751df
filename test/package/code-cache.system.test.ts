// Tests the code cache of the real program: that a script's run uses it, and that a bad one costs only time.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, before, it } from "node:test";
import { promisify } from "node:util";
import { bundle } from "../../node/package/bundle.mjs";

const home = mkdtempSync(join(tmpdir(), "loadswarm-code-cache-"));
const folder = join(home, "bundles");
const paths = [];
const server = createServer((request, response) => {
  paths.push(request.url);
  response.end();
});
const caches = () => globSync(join(folder, "*.cache")).toSorted();

before(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  await bundle(folder);
  const get = (path) => `http.get("http://127.0.0.1:${server.address().port}/${path}")`;
  const functions = `export function setup() { ${get("setup")}; }\nexport default function () { ${get("load")}; }`;
  writeFileSync(join(home, "script.js"), `import http from "k6/http";\n${functions}`);
});

after(() => {
  server.close();
  rmSync(home, { recursive: true });
});

/** Runs the script. Returns how many bundles Node has had to compile, and the packages that the command has loaded. */
async function run(nodeFlags = []) {
  const own = mkdtempSync(join(home, "run-"));
  const env = { NODE_COMPILE_CACHE: join(own, "compiled"), XDG_CACHE_HOME: own, XDG_STATE_HOME: own };
  const list = `process.on("exit", () => console.log("\\n" + Object.keys(require.cache).join(" ")));`;
  writeFileSync(join(own, "list.cjs"), list);
  const args = [...nodeFlags, "--require", join(own, "list.cjs"), join(folder, "main.mjs"), "run", "script.js"];
  paths.length = 0;
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: home, env });
  assert.deepEqual(paths, ["/setup", "/load"]);
  // Node keeps each module that it has compiled, and only a bundle is this large.
  const compiled = globSync(join(own, "compiled/**/*")).filter((file) => statSync(file).size > 50_000);
  const files = stdout.trim().split("\n").at(-1);
  return { compiled: compiled.length, packages: [...new Set(files.match(/(?<=node_modules\/)[^/]+/g))] };
}

it("a script's run compiles none of our bundles, loads no package but its compiler, and changes no file of ours", async () => {
  const hashOf = (file) => createHash("sha256").update(readFileSync(file)).digest("hex");
  const hashes = () => globSync(join(folder, "*")).map((file) => [basename(file), hashOf(file)]);
  const earlier = hashes();
  assert.deepEqual(await run(), { compiled: 0, packages: ["esbuild"] });
  assert.deepEqual(hashes(), earlier);
  const stubs = globSync(join(folder, "*.mjs")).filter((file) => !file.endsWith(".code.mjs"));
  assert.deepEqual(
    stubs.filter((file) => readFileSync(file, "utf8").includes("createCachedData")),
    [],
  );
});

const DAMAGES = {
  "has a changed byte": (bytes) => bytes.with(bytes.length >> 1, bytes[bytes.length >> 1] ^ 1),
  "is cut short": (bytes) => bytes.subarray(0, bytes.length >> 1),
  "is empty": () => "",
  "belongs to another bundle": (_, next) => next,
};

for (const [name, damage] of Object.entries(DAMAGES))
  it(`the bundles are compiled if each cache ${name}`, async (t) => {
    const files = caches();
    const whole = files.map((file) => readFileSync(file));
    t.after(() => files.forEach((file, i) => writeFileSync(file, whole[i])));
    files.forEach((file, i) => writeFileSync(file, damage(whole[i], whole[(i + 1) % files.length])));
    assert.ok((await run()).compiled >= 3);
  });

it("the command's bundle is compiled if V8 has other flags than it had for the cache", async () => {
  assert.ok((await run(["--no-flush-bytecode"])).compiled >= 1);
});
