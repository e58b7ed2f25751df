// Tests what a processor may do, and what happens if it is at fault. Real Artillery cannot show these; the golden test in
// test/tools/artillery/loader compares the rest with it.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { loadswarm } from "../../../support/cli.ts";
import { MAIN } from "../../../support/program.ts";

const root = mkdtempSync(join(tmpdir(), "loadswarm-artillery-"));
after(() => rmSync(root, { recursive: true }));

/** Writes a test with a target of its own. Its processor is `hooks.js` unless `config` says otherwise. */
async function prepare(files, scenarios, config = {}) {
  const urls = [];
  const server = createServer((request, response) => response.end(String(urls.push(request.url))));
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const target = `http://127.0.0.1:${server.address().port}`;
  const folder = mkdtempSync(join(root, "test-"));
  const test = JSON.stringify({ config: { target, processor: "./hooks.js", ...config }, scenarios }, null, 1);
  for (const [name, text] of Object.entries({ ...files, "test.json": test })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  const [file, output] = [join(folder, "test.json"), join(folder, "report.json")];
  const run = (...flags) => loadswarm("artillery", "run", file, "-o", output, ...flags);
  return { file, target, urls, run, report: () => JSON.parse(readFileSync(output, "utf8")) };
}

const calling = (name, url = "/after") => ({ name, flow: [{ function: name }, { get: { url } }] });

describe("a processor", { concurrency: 2 }, () => {
  it("fails only its user if it throws or never calls back, and is listed with its line", async () => {
    const code = `exports.fine = (context, events, done) => done();
      exports.throws = () => { null.member; };
      exports.silent = (context, events, done) => {};
      exports.pending = async () => new Promise(() => {});
      exports.inTimer = () => setTimeout(() => { throw new Error("late"); }, 1);
      exports.inPromise = () => void Promise.resolve().then(() => { throw new Error("lost"); });
      exports.inCallback = () => require("crypto").randomBytes(1, () => { throw new Error("deep"); });
      exports.watches = () => require("fs").watch("log.txt");
      exports.exits = () => process.exit(3);`;
    const names = Array.from(code.matchAll(/exports\.(\w+)/g), ([, name]) => name);
    const phases = [{ duration: 1, arrivalCount: names.length }];
    const test = await prepare(
      { "hooks.js": code },
      names.map((name) => calling(name, `/${name}`)),
      { phases },
    );
    const { code: exitCode, stdout } = await test.run("--workers", "1");
    const failed = test.report().aggregate.counters["vusers.failed"];
    assert.deepEqual([exitCode, test.urls, failed], [11, ["/fine"], names.length - 1]);
    for (const [i, name] of names.entries())
      if (i > 0) assert.match(stdout, new RegExp(`^ +${name}\\n +✗[^✗]*?hooks\\.js:${i + 1}:`, "m"));
  });

  it("fails the run if it is refused a write, even if it catches the error", async () => {
    const code = `exports.note = async ({ vars }) => {
      try { require("fs").appendFileSync("orders.txt", ""); } catch ({ stack }) { console.log(stack); }
    };`;
    const test = await prepare({ "hooks.js": code }, [calling("note")], { phases: [{ duration: 1, arrivalCount: 1 }] });
    const { code: exitCode, stdout, stderr } = await test.run("--workers", "1");
    assert.equal(exitCode, 1);
    assert.match(stdout, /^FAILED.*fs\.appendFile/m);
    assert.match(stdout + stderr, /at .*hooks\.js:2:/);
  });

  it("is warned that a copy of process.env hides which variables it lacks", async () => {
    const code = "exports.copy = async ({ vars }) => { vars.all = { ...process.env }; };";
    const test = await prepare({ "hooks.js": code }, [calling("copy")], { phases: [{ duration: 1, arrivalCount: 1 }] });
    const { stdout, stderr } = await test.run("--workers", "1");
    assert.match(stdout + stderr, /goes through all environment variables/);
  });

  it("formats dates and numbers by their locale, which a script of k6 cannot", async () => {
    const code = `exports.format = async ({ vars }) => {
      const date = new Date(2026, 0, 31, 13, 5);
      const texts = [date.toLocaleDateString("en-GB"), date.toLocaleTimeString("fi"), date.toLocaleString("de-DE")];
      vars.text = encodeURIComponent([...texts, ...[1234.5, 1234n].map((n) => n.toLocaleString("de-DE"))].join("|"));
    };`;
    const phases = [{ duration: 1, arrivalCount: 1 }];
    const test = await prepare({ "hooks.js": code }, [calling("format", "/{{ text }}")], { phases });
    await test.run("--workers", "1");
    assert.deepEqual(test.urls.map(decodeURIComponent), ["/31/01/2026|13.05.00|31.1.2026, 13:05:00|1.234,5|1.234"]);
  });

  it("changes no later response by changing the raw headers of one", async () => {
    const code = `exports.take = async (params, { headers, rawHeaders }, { vars }) => {
      vars.size = headers["content-length"];
      rawHeaders.length = 0;
    };`;
    const flow = ["/", ...Array(3).fill("/{{ size }}")].map((url) => ({ get: { url, afterResponse: "take" } }));
    const test = await prepare({ "hooks.js": code }, [{ flow }], { phases: [{ duration: 1, arrivalCount: 1 }] });
    await test.run("--workers", "1");
    assert.deepEqual(test.urls, ["/", "/1", "/1", "/1"]);
  });

  it("runs without a function that it lacks, which is named with its line", async () => {
    const loop = { loop: [{ get: { url: "/round", beforeRequest: "sign" } }], count: 2, whileTrue: "more" };
    const scenarios = [{ flow: [{ function: "sign" }, loop] }];
    const test = await prepare({ "hooks.js": "exports.sigm = () => {};" }, scenarios, {
      phases: [{ duration: 1, arrivalCount: 1 }],
    });
    const { code, stderr } = await test.run("--workers", "1");
    const { counters } = test.report().aggregate;
    assert.deepEqual([code, test.urls], [0, ["/round", "/round"]], stderr);
    assert.deepEqual([counters['errors.Undefined function "sign"'], counters["vusers.completed"]], [1, 1]);
    assert.match(stderr, /test\.json:\d+:\d+ .*hooks\.js exports no function sign.*sigm/);
  });

  it("is refused before any load if it or a module is missing", async () => {
    for (const [files, expected] of [
      [{}, /test\.json:4:\d+ config\.processor: .*hooks\.js does not exist/],
      [{ "hooks.js": '\nrequire("node:child_process");' }, /hooks\.js:2:\d+.*module child_process is not available/],
      [{ "hooks.js": 'require("left-pad");' }, /hooks\.js:1:\d+.*left-pad[^]*Install the package/],
      [{ "hooks.js": "\n\nexports.sign = (" }, /hooks\.js:3:/],
      [{ "hooks.js": '\nthrow new Error("no key");' }, /failed while it was loaded: Error: no key[^]*hooks\.js:2:/],
    ]) {
      const test = await prepare(files, [calling("sign")]);
      const { code, stderr } = await test.run();
      assert.deepEqual([code, test.urls], [1, []], stderr);
      assert.match(stderr, expected);
    }
  });

  it("runs on three agents with its packages, its files and the rows in one order", async () => {
    const files = {
      "hooks.ts": `import { readFileSync } from "node:fs";
        import { join } from "node:path";
        import { twice } from "numbers";
        enum Kind { Row = "row" }
        export async function make({ vars }: { vars: any }, events: any) {
          const word = readFileSync(join(__dirname, "words", vars.n % 2 + ".txt"), "utf8");
          vars.path = [Kind.Row, twice(vars.n), word].join("/");
          events.emit("counter", "rows.sum", vars.n);
        }`,
      "node_modules/numbers/index.js": 'const os = require("os"); exports.twice = (n) => os.hostname() && 2 * n;',
      "words/0.txt": "even",
      "words/1.txt": "odd",
      "rows.csv": Array.from({ length: 12 }, (_, n) => n).join("\n"),
    };
    const payload = { path: "rows.csv", fields: ["n"], order: "sequence" };
    const phases = [{ duration: 3, arrivalCount: 12 }];
    const test = await prepare(files, [calling("make", "/{{ path }}")], { processor: "./hooks.ts", payload, phases });
    const { code, stderr } = await test.run("--agents", "3");
    const expected = Array.from({ length: 12 }, (_, n) => `/row/${2 * n}/${n % 2 === 0 ? "even" : "odd"}`);
    assert.deepEqual([code, test.urls.toSorted()], [0, expected.toSorted()], stderr);
    assert.doesNotMatch(stderr, /imports Node's module/);
    const { aggregate, intermediate } = test.report();
    const inPeriods = intermediate.reduce((sum, { counters }) => sum + (counters["rows.sum"] ?? 0), 0);
    assert.deepEqual([aggregate.counters["rows.sum"], inPeriods], [66, 66]);
  });

  it("uploads forms, streams and bytes from three agents", async () => {
    const received = [];
    const server = createServer(async (request, response) => {
      const body = new Response(await buffer(request), { headers: request.headers });
      const partOf = async ([name, part]) => [name, part.name, part.type, await (part.text?.() ?? part)].join(":");
      const isForm = request.headers["content-type"]?.startsWith("multipart");
      const parts = isForm ? await Promise.all([...(await body.formData())].map(partOf)) : [await body.text()];
      received.push([request.url, ...parts].join(" "));
      response.end();
    });
    await once(server.listen(0, "127.0.0.1").unref(), "listening");
    const code = `const [Form, { createReadStream }, { Readable }] = [require("form-data"), require("fs"), require("stream")];
      const filled = (form, ...parts) => parts.map((part) => form.append(...part)) && form;
      const bodies = {
        package: () => filled(new Form(), ["f", createReadStream(__dirname + "/a.txt")], ["b", Buffer.from("hi"), "b.png"], ["n", 1]),
        standard: () => filled(new FormData(), ["f", new Blob(["hi"], { type: "a/b" }), "x"], ["n", 1]),
        range: () => createReadStream(__dirname + "/a.txt", { start: 1, end: 2 }),
        stream: () => Readable.from(["a", Buffer.from("b")]),
        generator: async function* () { yield "c"; yield "d"; },
        words: () => new Uint16Array([0x6665]),
        broken: () => new Readable({ read() { this.destroy(new Error("no more")); } }),
      };
      exports.attach = async (request) => void (request.body = bodies[request.url.split("/").at(-1)]());
      exports.fetches = async ({ vars }) =>
        void (await fetch(vars.target + "/fetched", { method: "POST", body: filled(new Form(), ["n", 2]) }));`;
    const names = ["package", "standard", "range", "stream", "generator", "words", "broken"];
    const flow = [
      { function: "fetches" },
      ...names.map((name) => ({ post: { url: `/${name}`, beforeRequest: "attach" } })),
    ];
    const config = { target: `http://127.0.0.1:${server.address().port}`, phases: [{ duration: 1, arrivalCount: 3 }] };
    const test = await prepare({ "hooks.js": code, "a.txt": "file" }, [{ flow }], config);
    symlinkSync(
      fileURLToPath(new URL("../../../../node_modules", import.meta.url)),
      join(dirname(test.file), "node_modules"),
    );
    const { stdout, stderr } = await test.run("--agents", "3");
    const expected = [
      "/fetched n:::2",
      "/package f:a.txt:text/plain:file b:b.png:image/png:hi n:::1",
      "/standard f:x:a/b:hi n:::1",
      ..."/range il,/stream ab,/generator cd,/words ef".split(","),
    ];
    assert.deepEqual(received.sort(), [expected, expected, expected].flat().sort(), stdout + stderr);
    assert.match(stdout, /the body cannot be read: no more/);
    assert.doesNotMatch(stderr, /imports Node's module/);
  });

  it("is not needed to send expect, or to download more than a kept body may have", async () => {
    const server = createServer().on("checkContinue", (_, response) => {
      response.writeContinue();
      response.writeHead(200).end(Buffer.alloc(20e6));
    });
    await once(server.listen(0, "127.0.0.1").unref(), "listening");
    const post = { url: "/", body: "a", headers: { expect: "100-continue" }, expect: { statusCode: 200 } };
    const config = { target: `http://127.0.0.1:${server.address().port}`, processor: null, plugins: { expect: {} } };
    const test = await prepare({}, [{ flow: [{ post }] }], config);
    const { code, stderr } = await test.run("--workers", "1");
    assert.deepEqual([code, test.report().aggregate.counters["http.downloaded_bytes"]], [0, 20e6], stderr);
  });

  it("is not needed to fail the run for one failed expectation among many", async () => {
    // The target answers with the number of the request.
    const loop = [{ get: { url: "/", expect: { matchesRegexp: "^(?!7$)" } } }];
    const test = await prepare({}, [{ flow: [{ loop, count: 150 }] }], { processor: null, plugins: { expect: {} } });
    const { code, stdout, stderr } = await test.run("--workers", "1");
    assert.match(stdout + stderr, /^FAILED: 1 expectation failed/m);
    assert.equal(code, 21);
  });

  it("cannot fetch from a host that the allow-list refuses", async () => {
    const code = 'exports.get = async ({ vars }) => void (await fetch(vars.target + "/fetched"));';
    const test = await prepare({ "hooks.js": code }, [calling("get")]);
    const { code: exitCode, stdout, stderr } = await test.run("--allow-target", "127.0.0.2", "--workers", "1");
    assert.deepEqual([exitCode, test.urls], [111, []]);
    assert.match(stdout + stderr, /--allow-target 127\.0\.0\.1/);
  });
});

// A client gives up on an agent that is slow to respond, so this runs alone.
describe("a swarm", () => {
  it("needs --allow-scripts for a processor, and no permission for a file without one", async () => {
    const test = await prepare({ "hooks.js": "" }, [{ flow: [{ get: { url: "/" } }] }]);
    const flags = "--listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --history-runs 0 --json";
    const agent = spawn(process.execPath, [MAIN, "agent", ...flags.split(" ")]);
    after(() => agent.kill("SIGKILL"));
    const { api } = JSON.parse(String((await once(agent.stdout, "data"))[0]));
    const refused = await test.run("--to", api);
    assert.deepEqual([refused.code, test.urls], [1, []]);
    assert.match(refused.stdout + refused.stderr, /--allow-scripts/);
    const quick = await loadswarm("artillery", "quick", "-c", "2", "-n", "3", `${test.target}/a?b`, "--to", api);
    assert.deepEqual([quick.code, test.urls], [0, Array(6).fill("/a?b")], quick.stderr);
    assert.match(quick.stdout, /http\.codes\.200: \.+ 6\n/);
  });
});
