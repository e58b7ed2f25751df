// Runs one-line tests of a URL, and judges them by what the server received.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, describe, it } from "node:test";
import { loadswarm, shell, temporaryFolder } from "../../support/cli.ts";

const folder = temporaryFolder();
const seen = [];
async function handle(request, response) {
  const { method, url, headers, httpVersion, socket } = request;
  seen.push({ method, url, headers, httpVersion, port: socket.remotePort, body: await buffer(request) });
  if (url !== "/hang") response.end("ok");
}
const servers = [createServer(handle), createHttp2Server(handle)];
await Promise.all(servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
const [http1, http2] = servers.map((server) => `http://127.0.0.1:${server.address().port}`);
after(() => servers.forEach((server) => server.close()));

async function sent(url, ...flags) {
  const { code, stderr, stdout } = await loadswarm("run", url, "--workers", "1", ...flags);
  assert.equal(code, 0, stdout + stderr);
  return seen.filter((request) => url.endsWith(request.url));
}

describe("run URL", { concurrency: 2 }, () => {
  it("sends the method, headers and body that it is given, over as many connections", async () => {
    const headers = ["-H", "X-A: 1, 2", "-H", "x-a:3", "-H", "Cookie: a=1", "-H", "Cookie: b=2"];
    const requests = await sent(
      `${http1}/put?q=1`,
      "-X",
      "PUT",
      ...headers,
      "--body",
      '{"n":{{ iterationInTest }}}',
      "-c",
      "3",
      "-n",
      "20",
    );
    assert.equal(requests.length, 20);
    assert.equal(new Set(requests.map(({ port }) => port)).size, 3);
    assert.equal(new Set(requests.map(({ body }) => JSON.parse(body).n)).size, 20);
    const [{ method, headers: got }] = requests;
    assert.deepEqual(
      [method, got["x-a"], got.cookie, got["content-type"]],
      ["PUT", "1, 2, 3", "a=1; b=2", "application/json"],
    );
  });

  it("starts only when its client has been loaded, however long that takes", async () => {
    const hook = join(folder, "slow-disk.mjs");
    writeFileSync(
      hook,
      `process.getBuiltinModule("node:module").registerHooks({
        load(url, context, next) {
          if (url.endsWith("/h2/driver.ts")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500);
          return next(url, context);
        },
      });`,
    );
    const load = `${http2}/slow-disk --http2 --rate 10 -d 1s --workers 1`;
    const { stdout, stderr } = await shell(`"${process.execPath}" --import "${hook}" node/main.ts run ${load}`);
    // A run that did not wait would be over before its first request.
    assert.ok(seen.filter(({ url }) => url === "/slow-disk").length >= 5, stdout + stderr);
  });

  it("posts the bytes of a file over HTTP/2", async () => {
    const bytes = Buffer.from([0, 255, 123, 123, 13, 10]);
    writeFileSync(join(folder, "b.bin"), bytes);
    const [request] = await sent(`${http2}/file`, "--body-file", join(folder, "b.bin"), "--http2", "-n", "1");
    assert.deepEqual([request.method, request.httpVersion, request.body], ["POST", "2.0", bytes]);
  });

  it("gives up after --timeout, and writes Markdown", async () => {
    const flags = ["--workers", "1", "--timeout", "100ms", "-n", "1", "--markdown", join(folder, "job.md")];
    assert.equal((await loadswarm("run", `${http1}/hang`, ...flags)).code, 99);
    assert.match(readFileSync(join(folder, "job.md"), "utf8"), /timeout/);
  });

  it("goes through --proxy", async () => {
    await sent(`${http2}/proxied`, "--proxy", http1, "-n", "2");
    assert.equal(seen.filter(({ url }) => url === `${http2}/proxied`).length, 2);
  });

  for (const [flags, error] of [
    [["-H", "Bearer hunter2"], /^loadswarm: --header number 1 is not NAME: VALUE\n(?!.*hunter2)/s],
    [["-d", '{"a":1}'], /To send a body, use --body/],
    [["-z", "10s"], /Did you mean --duration/],
    [["--body", "{{ nothing }}"], /^loadswarm: --body: uses \{\{ nothing/],
    [["-X", "CONNECT"], /--method CONNECT is not supported/],
    [["-i", "3"], /--iterations is only for a k6 script/],
    [["--rate", "1", "-n", "2", "-d", "3s"], /Any two of them decide the third/],
  ])
    it(`refuses ${flags.join(" ")}`, async () => {
      const { code, stderr } = await loadswarm("run", `${http1}/never`, ...flags);
      assert.deepEqual([code, seen.some(({ url }) => url === "/never")], [104, false]);
      assert.match(stderr, error);
    });
});

describe("init", () => {
  for (const name of ["plan.yaml", "script.js"])
    it(`writes a ${name} that works, and never overwrites one`, async () => {
      const file = join(folder, name);
      assert.equal((await loadswarm("init", file, "--target", `${http1}/${name}`)).code, 0);
      const { code, stdout, stderr } = await loadswarm("debug", file);
      assert.deepEqual([code, seen.filter(({ url }) => url === `/${name}/`).length], [0, 1], stdout + stderr);
      assert.match((await loadswarm("init", file)).stderr, /it exists already/);
    });
});

it("completes commands and options in bash", async () => {
  const complete = (...words) =>
    `COMP_WORDS=(loadswarm ${words.join(" ")}); COMP_CWORD=${words.length}; _loadswarm; echo "\${COMPREPLY[@]}"`;
  const { stdout } = await shell(
    `source <(node/loadswarm.sh completion bash); ${complete("pu")}; ${complete("run", "--sp")}`,
  );
  assert.equal(stdout, "publish\n--spawn-rate\n");
});
