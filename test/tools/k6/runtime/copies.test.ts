// Tests that each VU has its own packages and globals, and what it shares on purpose or for lack of memory.
// Process: its own, because packages patch the sockets of their thread.

import assert from "node:assert/strict";
import { once } from "node:events";
import { symlinkSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { Budget } from "../../../../node/budget/budget.ts";
import { useBudget } from "../../../../node/budget/thread-budget.ts";
import { collectGarbage } from "../../../../node/engine/threads/garbage.ts";
import { compileScript } from "../../../../node/tools/k6/loader/compile/compile.ts";
import { project } from "../../../support/line-client.ts";
import { until } from "../../../support/until.ts";
import { loadFile } from "./support.ts";

/** Each package requires a module for sockets, so that it gets Node. */
const installed = (packages) =>
  Object.fromEntries(
    Object.entries(packages).map(([name, code]) => [`node_modules/${name}/index.js`, `require("net"); ${code}`]),
  );
const COUNTER = "let count = 0; exports.next = () => ++count;";

/** Runs one iteration of each of the VUs in turn. */
async function iterated(source, files, vus = [0, 1, 0], settings = {}) {
  const run = await loadFile(project({ "main.js": source, ...files }), settings);
  for (const vu of vus) await run.iterate(vu);
  return Object.assign(run, { [Symbol.dispose]: () => run.runner.close() });
}

const sharedOf = (run) => run.rows("loadswarm.shared_packages").map((row) => `${row.package} ${row.reason}`);

describe("a package", () => {
  const WITH_PLAIN = {
    ...installed({ sdk: 'exports.next = require("plain").next;' }),
    "node_modules/plain/index.js": `${COUNTER} exports.twice = (fn) => { fn(); fn(); };`,
  };

  it("that needs no Node is the same instance for the script and for a package that does", async () => {
    using run = await iterated(
      `import plain from "plain"; import sdk from "sdk"; import { sleep } from "k6";
      export default async () => { console.log(plain.next(), sdk.next()); sleep(0.001); };`,
      WITH_PLAIN,
    );
    assert.deepEqual(run.logs, ["1 2", "1 2", "3 4"]);
  });

  it("that gets a callback which blocks stays with the script, even if a package with Node imports it", async () => {
    using run = await iterated(
      `import plain from "plain"; import "sdk"; import { sleep } from "k6";
      export default () => plain.twice(() => { sleep(0.001); console.log("slept"); });`,
      WITH_PLAIN,
      [0],
    );
    assert.deepEqual(run.logs, ["slept", "slept"]);
  });

  it("is shared only if package.json says so, also for the packages that import it", async () => {
    const files = {
      ...installed({ own: COUNTER, common: COUNTER, deep: COUNTER, user: 'exports.next = require("common").next;' }),
      "node_modules/plain/index.js": COUNTER,
      "node_modules/modern/package.json": { type: "module", main: "index.js" },
      "node_modules/modern/index.js":
        'import "node:net"; import deep, { next } from "deep"; export default () => deep.next() + next();',
      "package.json": { loadswarm: { shared: ["common", "plain", "deep"] } },
    };
    using run = await iterated(
      `import own from "own"; import common from "common"; import user from "user"; import plain from "plain";
      import modern from "modern";
      export default () => console.log(own.next(), common.next(), user.next(), plain.next(), modern());`,
      files,
    );
    assert.deepEqual([run.logs, sharedOf(run)], [["1 1 2 1 3", "1 3 4 2 7", "2 5 6 3 11"], []]);
  });

  for (const [shared, message] of [
    ["own", /"shared" that is not a list/],
    [["own/part"], /"own\/part" in "shared", which is not the name of a package/],
    [[1], /1 in "shared", which is not the name/],
    [["onw"], /"onw" in "shared", but that package is not installed/],
    [["kit"], /kit cannot be shared, because it imports/],
  ])
    it(`cannot be shared as ${JSON.stringify(shared)}`, () => {
      const files = {
        ...installed({ own: "", kit: 'require("k6/http");' }),
        "package.json": { loadswarm: { shared } },
      };
      return assert.rejects(compileScript(project({ "main.js": 'import "kit";', ...files })), {
        code: "PLAN_INVALID",
        message,
      });
    });

  for (const word of ["", "// We measure the basket.", "const text = 'await a Promise';"])
    it(`that names fetch lets its callbacks block in a script without promises, with "${word}"`, async () => {
      using run = await iterated(
        `import { sleep } from "k6"; import { each, next } from "kit"; ${word}
        export default () => each(() => { sleep(0.001); console.log(next()); });`,
        { "node_modules/kit/index.js": `${COUNTER} exports.each = (fn) => fn(); exports.get = (url) => fetch(url);` },
      );
      assert.deepEqual([run.logs, run.aborts], [["1", "1", "2"], []]);
    });

  it("is loaded in the order of the imports, and its exports are live", async () => {
    using run = await iterated(
      `import "./first.js"; import { found, token, logIn } from "sdk"; import "./last.js";
      export default () => { logIn(__VU); console.log(found, globalThis.seen, token); };`,
      {
        "first.js": 'globalThis.order = "first";',
        "last.js": "globalThis.seen = order;",
        "node_modules/sdk/index.js": `import "node:net"; export const found = order; globalThis.order = "sdk";
          export let token; export const logIn = (value) => (token = value);`,
      },
      [0, 1],
    );
    assert.deepEqual(run.logs, ["first sdk 1", "first sdk 2"]);
  });

  it("shares a dependency that only holds tables, but the script gets its own", async () => {
    using run = await iterated(
      'import sdk from "sdk"; import own from "tr46"; export default () => console.log(sdk.next(), own.next());',
      installed({ sdk: 'exports.next = require("tr46").next;', tr46: COUNTER }),
    );
    assert.deepEqual(run.logs, ["1 1", "2 1", "3 2"]);
  });

  it("that cannot be loaded twice is shared, and that is recorded", async () => {
    const once = `${COUNTER} if (Symbol.loadedOnce) throw new Error("twice"); Symbol.loadedOnce = true;`;
    const file = project({
      "main.js": 'import { next } from "once"; export default () => console.log(next());',
      ...installed({ once }),
    });
    const run = await loadFile(file, { beforeRun: () => delete Symbol.loadedOnce });
    for (const vu of [0, 1]) await run.iterate(vu);
    run.runner.close();
    assert.deepEqual([run.logs, sharedOf(run)], [["1", "2"], ["once second_load"]]);
  });

  it("whose copies do not fit is shared, while one with a large, untouched buffer is still copied", async (t) => {
    const budget = Budget.allocate(1);
    budget.setFree(0);
    useBudget(budget, 0);
    t.after(() => useBudget(Budget.allocate(1), 0));
    using run = await iterated(
      'import big from "big"; import small from "small"; export default () => console.log(big.next(), small.next());',
      installed({
        big: `${COUNTER} exports.table = new Array(1.5 * 2 ** 20).fill(1);`,
        small: `${COUNTER} exports.unused = new Uint8Array(2 ** 27);`,
      }),
      [0, 1, 2, 3],
    );
    assert.deepEqual([run.logs, sharedOf(run)], [["1 1", "1 1", "1 1", "2 1"], ["big memory"]]);
  });

  it("leaves nothing behind when its VU moves, although it has timers and listens to the process", async () => {
    const leaky = `const state = {}; (Symbol.copies ??= []).push(new WeakRef(state)); const keep = () => state;
      process.on("exit", keep); setInterval(keep, 3_600_000); setTimeout(keep, 3_600_000);
      require("timers/promises").setTimeout(3_600_000).then(keep);
      const http = require("http"), { request } = http; http.request = (...args) => keep() && request(...args);`;
    using run = await iterated('import "leaky"; export default () => {};', installed({ leaky }), []);
    const before = Symbol.copies.length;
    for (const vu of [0, 1, 2, 3]) await run.iterate(vu);
    run.runner.release([0, 1, 2], true);
    const alive = () => Symbol.copies.slice(before).map((copy) => copy.deref() !== undefined);
    await until("only the last copy is left", () => {
      collectGarbage();
      return alive().join() === "false,false,false,true";
    });
  });
});

describe("the globals", () => {
  it("are one set for a script and its packages, and each VU has its own", async () => {
    const sdk = `exports.look = () => [typeof EventSource === "function" && EventSource(), globalThis.ofScript, Date.now()];
      exports.keep = (value) => { globalThis.ofPackage = value; undeclared = value; Function("return this")().found = value; };`;
    using run = await iterated(
      `import { look, keep } from "sdk"; globalThis.EventSource = () => __VU; globalThis.ofScript = __VU; Date.now = () => 7;
      export default () => {
        console.log(...look(), globalThis.ofPackage, globalThis.undeclared, globalThis.found);
        keep(__VU);
      };`,
      installed({ sdk }),
    );
    assert.deepEqual(run.logs, [
      "1 1 7 undefined undefined undefined",
      "2 2 7 undefined undefined undefined",
      "1 1 7 1 1 1",
    ]);
  });

  it("reach a shared package too, if they are fetch or a polyfill", async () => {
    using run = await iterated(
      `import { get } from "sdk"; globalThis.fetch = () => __VU; globalThis.polyfill = __VU; export default () => console.log(get());`,
      {
        ...installed({ sdk: "exports.get = () => [fetch(), polyfill];" }),
        "package.json": { loadswarm: { shared: ["sdk"] } },
      },
    );
    assert.deepEqual(run.logs, ["[ 1, 1 ]", "[ 2, 2 ]", "[ 1, 1 ]"]);
  });

  it("give packages Node's timers, which do not prolong an iteration", async () => {
    using run = await iterated(
      'import { start } from "sdk"; export default () => console.log(typeof setTimeout(() => {}), start());',
      installed({ sdk: "exports.start = () => typeof globalThis.setInterval(() => {}, 5).unref;" }),
      [0],
    );
    assert.deepEqual(run.logs, ["number function"]);
  });
});

describe("a client of node:http", () => {
  const sdk = `const ask = (url) => new Promise((resolve) => require("http").get(url, (response) => response.resume().on("end", resolve)));
    exports.ask = ask; exports.fail = (value) => new Promise((_, reject) => setTimeout(() => reject(value ?? new Error("refused"))));`;

  it("has its own connection in each VU", async (t) => {
    const ports = [];
    const server = createServer((request, response) => response.end(String(ports.push(request.socket.remotePort))));
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const source = `import { ask } from "sdk"; export default () => ask("http://127.0.0.1:${server.address().port}");`;
    using _ = await iterated(source, installed({ sdk }));
    assert.deepEqual(
      ports.map((port) => ports.indexOf(port)),
      [0, 1, 0],
    );
  });

  it("can set undici's dispatcher for the fetch of its VU", async (t) => {
    const users = [];
    const server = createServer(({ headers }, response) => response.end(String(users.push(headers.user))));
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const file = project({
      "main.js": `import { Agent, setGlobalDispatcher } from "undici"; const user = String(__VU);
        const adding = (dispatch) => (options, handler) => dispatch({ ...options, headers: { user } }, handler);
        if (__VU !== 2) setGlobalDispatcher(new Agent().compose(adding));
        export default async () => (await fetch("http://127.0.0.1:${server.address().port}")).text();`,
    });
    symlinkSync(
      join(import.meta.dirname, "../../../../node_modules/undici"),
      join(dirname(file), "node_modules/undici"),
    );
    const run = await loadFile(file);
    for (const vu of [0, 1, 2]) await run.iterate(vu);
    run.runner.close();
    assert.deepEqual(users, ["1", undefined, "3"]);
  });

  for (const [body, line] of [
    ["async () => {\nawait fail(); }", 3],
    ["async () => {\nawait fail({ status: 401 }); }", 3],
    ["async () => {\nawait measure('a', () => fail()); }", 3],
    ["() => {\nblockOn(fail()); }", 3],
    ["() => fail()", 2],
    ["function () { return fail().then(() => {}); }", 2],
  ])
    it(`shows the script's line for its exception in ${body.replace("\n", " ")}`, async () => {
      const head = 'import { fail } from "sdk"; import { blockOn, measure } from "loadswarm/script";';
      using run = await iterated(`${head}\nexport default ${body};`, installed({ sdk }), [0]);
      assert.match(run.logs[0], new RegExp(`^(Error: refused|\\{"status":401\\})\\n    at .*main\\.js:${line}:`));
    });
});
