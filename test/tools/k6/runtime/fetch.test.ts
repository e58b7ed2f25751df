// Tests `fetch` in a script, and how the requests of packages are counted beside `measure`.
// Process: its own, because packages patch the sockets of their thread.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { compileScript } from "../../../../node/tools/k6/loader/compile/compile.ts";
import { project } from "../../../support/line-client.ts";
import { until } from "../../../support/until.ts";
import { loadFile } from "./support.ts";

const ofNode = fetch;

const ROUTES = {
  echo: (request, response, body) =>
    response.end(JSON.stringify([request.method, request.headers["content-type"], body])),
  moved: (_, response) => response.writeHead(303, { location: "/echo" }).end(),
  missing: (_, response) => response.writeHead(404).end("no such thing"),
  zipped(_, response) {
    const bytes = gzipSync("a".repeat(100_000));
    response.writeHead(200, { "content-encoding": "gzip" }).write(bytes.subarray(0, 20));
    setTimeout(() => response.end(bytes.subarray(20)), 30);
  },
  events: (_, response) => response.writeHead(200, { "content-type": "text/event-stream" }).write("data: 1\n\n"),
  half: (_, response) => response.writeHead(200, { "content-length": 10 }).write("12345"),
  cut: (request, response) =>
    response.writeHead(200).write("12345", () => setTimeout(() => request.socket.destroy(), 30)),
  slow: (_, response) => setTimeout(() => response.end("late"), 100),
  endless(_, response) {
    const more = (error) => error || response.write(Buffer.alloc(2 ** 20), more);
    more();
  },
  hang() {},
  huge: (_, response) => response.end(Buffer.alloc(40 * 2 ** 20)),
  large: (_, response) => response.writeHead(500).end(Buffer.alloc(2 ** 20)),
  odd: (_, response) => response.writeHead(999, { "content-encoding": "X-GZIP" }).end(gzipSync("odd").subarray(0, -8)),
  busy: (_, response) => response.writeHead(503).write("more to come"),
};

async function start(source, files = {}, settings = {}) {
  const seen = [];
  const server = createServer(async (request, response) => {
    seen.push(request);
    ROUTES[request.url.slice(1)](request, response, Buffer.concat(await request.toArray()).toString());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  const file = project({ "main.js": `const BASE = "${url}"; ${source}`, ...files });
  const run = await loadFile(file, settings);
  const counts = (metric) =>
    run.rows(metric).map((row) => [row.name.replace(url, ""), row.status, row.expected_response, row.count].join(" "));
  return Object.assign(run, {
    seen,
    url,
    counts: (metric = "http_reqs") => counts(metric).sort(),
    [Symbol.dispose]() {
      run.runner.close();
      run.context.protocols.close();
      server.close().closeAllConnections();
    },
  });
}

async function iterated(body, ...rest) {
  const run = await start(`export default async function () { ${body} }`, ...rest);
  await run.iterate();
  return run;
}

describe("fetch", () => {
  it("sends the headers of Node's own", async () => {
    using run = await iterated('await fetch(BASE + "/echo", { method: "POST", body: "a", headers: { "X-Id": "1" } });');
    await (await ofNode(`${run.url}/echo`, { method: "POST", body: "a", headers: { "X-Id": "1" } })).text();
    const [own, { connection: _, ...expected }] = run.seen.map(({ headers }) => ({ ...headers }));
    assert.deepEqual(own, expected);
  });

  it("sends forms, blobs, streams and requests", async () => {
    using run =
      await iterated(`const post = async (body) => (await fetch(BASE + "/echo", { method: "POST", body })).json();
      const form = new FormData();
      form.append("file", new Blob(["bytes"]), "a.txt");
      const [, type, text] = await post(form);
      console.log(type.split(";")[0], text.includes('filename="a.txt"'));
      console.log(await post(new Blob(["blob"], { type: "a/b" }).stream()), await post(new URLSearchParams({ a: "ä" })));
      console.log(await (await fetch(new Request(BASE + "/echo", { method: "PUT", headers: new Headers() }))).text());`);
    assert.deepEqual(run.logs, [
      "multipart/form-data true",
      '[ "POST", null, "blob" ] [ "POST", "application/x-www-form-urlencoded;charset=UTF-8", "a=%C3%A4" ]',
      '["PUT",null,""]',
    ]);
  });

  it("counts each redirect, and follows it as it is told", async () => {
    using run = await iterated(`const followed = await fetch(BASE + "/moved", { method: "POST", body: "a" });
      console.log(followed.redirected, followed.clone().url === BASE + "/echo", await followed.text());
      console.log((await fetch(BASE + "/moved", { redirect: "manual" })).status);
      await fetch(BASE + "/moved", { redirect: "error" }).catch(({ cause }) => console.log(cause.message));`);
    assert.deepEqual(run.logs, ['true true ["GET",null,""]', "303", "unexpected redirect"]);
    assert.deepEqual(run.counts(), ["/echo 200 true 1", "/moved 303 true 1", "/moved 303 true 2"]);
  });

  it("has the VU's tags, and its expected statuses", async () => {
    using run = await start(`import http from "k6/http"; import exec from "k6/execution";
      export default async () => {
        exec.vu.metrics.tags.kind = "sdk";
        console.log(await (await fetch(BASE + "/missing")).text());
        http.setResponseCallback(http.expectedStatuses(404));
        await fetch(BASE + "/missing");
      };`);
    await run.iterate();
    assert.deepEqual([run.logs, run.counts()], [["no such thing"], ["/missing 404 false 1", "/missing 404 true 1"]]);
    assert.ok(run.rows("http_reqs").every(({ kind }) => kind === "sdk"));
  });

  it("streams a response, which the script may cancel", async () => {
    using run = await iterated(`console.log((await (await fetch(BASE + "/zipped")).text()).length);
      for await (const chunk of (await fetch(BASE + "/events")).body) { console.log(new TextDecoder().decode(chunk).trim()); break; }`);
    await until("the stream has ended", () => run.counts().length === 2 && run.seen[1].socket.destroyed);
    assert.deepEqual(
      [run.logs, run.counts()],
      [
        ["100000", "data: 1"],
        ["/events 200 true 1", "/zipped 200 true 1"],
      ],
    );
  });

  it("fails a request that is given up, cut off or without end", async () => {
    using run = await iterated(`for (const path of ["/hang", "/half", "/cut", "/endless"]) {
        const signal = AbortSignal.timeout(path === "/hang" || path === "/half" ? 300 : 60000);
        await fetch(BASE + path, { signal }).then((response) => response.bytes()).catch(({ name }) => console.log(name));
      }`);
    assert.deepEqual(run.logs, ["TimeoutError", "TimeoutError", "TypeError", "TypeError"]);
    const kinds = run.rows("failures").map(({ name, kind }) => `${name.replace(run.url, "")} ${kind}`);
    assert.deepEqual(kinds.sort(), ["/cut reset", "/endless generator", "/half timeout", "/hang timeout"]);
  });

  it("reads what Node's own reads", async () => {
    using run = await iterated(`const odd = await fetch(BASE + "/odd");
      console.log(odd.status, await odd.text());
      const reader = (await fetch(BASE + "/zipped")).body.getReader({ mode: "byob" });
      console.log((await reader.read(new Uint8Array(3))).value.join());`);
    assert.deepEqual(
      [run.logs, run.counts()],
      [
        ["999 odd", "97,97,97"],
        ["/odd 999 false 1", "/zipped 200 true 1"],
      ],
    );
  });

  it("waits for a body that nobody reads, which is unanswered if the iteration is interrupted", async () => {
    using run = await start('export default async () => console.log((await fetch(BASE + "/busy")).status);');
    const { iteration, ended } = run.start();
    await until("the headers have come", () => run.logs.length === 1);
    assert.equal(await Promise.race([ended, sleep(100, "waits")]), "waits");
    iteration.interrupt();
    assert.deepEqual(
      run.rows("http_reqs").map(({ count, unanswered }) => [count, unanswered]),
      [[0, 1]],
    );
  });

  it("is aborted while it reads the body of its request", async () => {
    using run =
      await iterated(`const init = { method: "POST", body: new ReadableStream(), signal: AbortSignal.timeout(20) };
      await fetch(BASE + "/echo", init).catch(({ name }) => console.log(name));`);
    assert.deepEqual([run.logs, run.seen], [["TimeoutError"], []]);
  });

  it("keeps its iteration from ending, but an open stream does not", async () => {
    using run = await start('export default () => { fetch(BASE + "/slow"); fetch(BASE + "/events"); };');
    await run.iterate();
    assert.deepEqual(run.counts(), ["/slow 200 true 1"]);
    run.runner.close();
    assert.deepEqual([run.counts(), run.rows("failures")], [["/events 200 true 1", "/slow 200 true 1"], []]);
  });

  it("sends nothing for a VU that has left, although a package tries again", async () => {
    const sdk = "exports.poll = async (url) => { for (;;) await fetch(url).catch(() => {}); };";
    const source = 'import { poll } from "sdk"; export default async () => poll(BASE + "/hang");';
    using run = await start(source, { "node_modules/sdk/index.js": sdk });
    const { iteration } = run.start();
    await until("it has sent", () => run.seen.length === 1);
    iteration.interrupt();
    run.runner.release([0], true);
    await sleep(200);
    assert.equal(run.seen.length, 1);
  });

  it("is answered although its iteration has thrown", async () => {
    using run = await iterated(
      'await Promise.race([fetch(BASE + "/slow"), fetch(BASE + "/echo")]); throw new Error("a");',
    );
    await until("the answer is counted", () => run.counts().includes("/slow 200 true 1"));
  });

  for (const [source, files, hasFetch] of [
    ["fetch('a')", {}, true],
    ["require('sdk')", { "node_modules/sdk/index.js": "exports.unused = (url) => fetch(url);" }, true],
    ["globalThis.fetch('a')", {}, true],
    ["typeof fetch === 'function' ? fetch('a') : 0", {}, false],
    ["globalThis.fetch = () => {}; fetch('a')", {}, false],
    ["const fetch = () => {}; fetch('a')", {}, false],
    ["await require('sdk')", { "node_modules/sdk/index.js": "exports.get = (url) => fetch(url);" }, true],
    [
      "await require('sdk')",
      { "node_modules/sdk/index.js": "const { fetch: get } = globalThis; exports.get = get;" },
      true,
    ],
    ["await require('sdk')", { "node_modules/sdk/index.js": "exports.get = (cache) => cache.fetch('fetch');" }, false],
  ])
    it(`is ${hasFetch ? "" : "not "}given to ${Object.values(files)[0] ?? source}`, async () => {
      const { bundle } = await compileScript(
        project({
          "main.js": `export default ${source.startsWith("await") ? "async" : ""} () => { ${source}; };`,
          ...files,
        }),
      );
      assert.equal(bundle.packages?.sendsHttp === true, hasFetch);
    });
});

describe("a measured call", () => {
  it("that sends requests is counted apart from them, and one beside it is not", async () => {
    using run =
      await start(`import http from "k6/http"; import { get } from "node:http"; import { measure } from "loadswarm/script";
      export default () => Promise.all([
        measure("outer", () => measure("inner", async () => { await null; await fetch(BASE + "/slow"); })),
        measure("node", () => new Promise((end) => get(BASE + "/echo", (response) => response.resume().on("end", end)))),
        measure("k6", () => http.asyncRequest("GET", BASE + "/missing").then(() => Promise.reject(new Error("no")))).catch(() => {}),
        measure("beside", () => new Promise((end) => setTimeout(end, 50))),
      ]);`);
    await run.iterate();
    assert.deepEqual(run.counts(), ["/echo 200 true 1", "/missing 404 false 1", "/slow 200 true 1", "beside  true 1"]);
    const calls = ["inner  true 1", "k6  false 1", "node  true 1", "outer  true 1"];
    assert.deepEqual(run.counts("loadswarm.calls_with_requests"), calls);
    const tagged = run.rows("http_reqs").map(({ name, call = "" }) => `${name.replace(run.url, "")} ${call}`);
    assert.deepEqual(tagged.sort(), ["/echo node", "/missing k6", "/slow inner", "beside "]);
  });
});

describe("a request of node:http", () => {
  it("is counted with its status although nobody reads its body", async () => {
    using run = await start(`import { get } from "node:http"; import { sleep } from "k6";
      export default async () => {
        const response = await new Promise((end) => get(BASE + "/large", end));
        while (response.readableLength < 16384) sleep(0.01);
      };`);
    await run.iterate();
    assert.deepEqual(run.counts(), ["/large 500 false 1"]);
  });

  it("ends while the script does something else, if its body has no reader", async () => {
    using run = await start(`import { get } from "node:http"; import { sleep } from "k6";
      export default () => { get(BASE + "/large", () => {}); sleep(600); };`);
    const { iteration } = run.start();
    await until("it is counted", () => run.counts().includes("/large 500 false 1"));
    iteration.interrupt();
  });

  it("ends although its unread body is too large to keep, and no late reader gets a part of that", async () => {
    using run =
      await start(`import { get } from "node:http"; import { text } from "node:stream/consumers"; let response;
      export default async () => {
        if (__ITER === 0) response = await new Promise((end) => get(BASE + "/huge", end));
        else console.log(await text(response).then(({ length }) => length, ({ code }) => code));
      };`);
    await run.iterate();
    assert.deepEqual(run.counts(), ["/huge 200 true 1"]);
    await run.iterate();
    assert.deepEqual(run.logs, ["ERR_STREAM_PREMATURE_CLOSE"]);
  });

  it("has timed out if its client gives it up, but not if the client only needs no body", async () => {
    using run = await start(`import { get } from "node:http";
      const ask = (path, onResponse, options = {}) => new Promise((end) => get(BASE + path, options, onResponse).on("error", () => {}).on("close", end));
      export default async () => {
        await ask("/hang", () => {}, { signal: AbortSignal.timeout(200) });
        await ask("/half", (response) => response.on("error", () => {}), { signal: AbortSignal.timeout(300) });
        await ask("/events", (response) => response.destroy());
        await ask("/cut", (response) => response.resume().on("error", () => {}));
      };`);
    await run.iterate();
    assert.deepEqual(run.counts(), ["/cut 0 false 1", "/events 200 true 1", "/half 0 false 1", "/hang 0 false 1"]);
    assert.deepEqual(
      run
        .rows("failures")
        .map(({ kind }) => kind)
        .sort(),
      ["reset", "timeout", "timeout"],
    );
  });
});

describe("the environment", () => {
  const files = {
    "node_modules/settings/index.js": `require("net"); process.env.LOADED = "yes"; exports.read = (name) => process.env[name];
      exports.write = (name, value) => (process.env[name] = value); exports.show = () => window.location;`,
    "node_modules/plain/index.js": "exports.show = () => document.title;",
  };

  it("is one for a script and its packages, and each VU has its own", async () => {
    using run = await start(
      `import { read, write } from "settings";
      export default () => {
        console.log(process.env === __ENV, __ENV.LOADED, process.env.GIVEN, read("OF_SCRIPT"), __ENV.OF_PACKAGE);
        process.env.OF_SCRIPT = "a";
        write("OF_PACKAGE", 1);
      };`,
      files,
      { env: { GIVEN: "given" } },
    );
    for (const vu of [0, 0, 1]) await run.iterate(vu);
    const first = "true yes given undefined undefined";
    assert.deepEqual(run.logs, [first, "true yes given a 1", first]);
  });

  for (const [name, global] of [
    ["settings", "window"],
    ["plain", "document"],
  ])
    it(`names the package ${name}, which reads a global that is missing`, async () => {
      using run = await start(`import { show } from "${name}"; export default () => show();`, files);
      await run.iterate();
      assert.match(
        run.logs[0],
        new RegExp(`^ReferenceError: ${global} is not defined, but the package ${name} uses it`),
      );
    });
});
