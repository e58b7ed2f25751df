// Makes a code cache for the bundles that a script's run needs.
//
// Most of a start is spent compiling our own functions, once in each process and thread. Node's compile cache holds
// only the top level of a file, and a cache of all functions takes as long to read as compiling those that are needed.
// But V8 can save the functions that it has compiled so far. So the bundler runs a short script of its own, and keeps
// what that run has called.
//
// The stubs that can write a cache exist only during that run, so a user's script never changes our code.
// @ts-check

import { execFile } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { basename, join } from "node:path";
import { crc32 } from "node:zlib";

/** The run takes a second or two. If a machine needs longer than this, it goes without the cache. */
const TIMEOUT_MS = 30_000;

/** It uses what most scripts use. Any other function is compiled when it is first called. */
const SCRIPT = `
import http from "k6/http";
import { check, group, sleep } from "k6";

export const options = { thresholds: { checks: ["rate>0"], http_req_duration: ["p(95)<60000"] } };
export const setup = () => http.get(__ENV.BASE).json();
export default function (data) {
  group("visit", () => {
    const response = http.post(__ENV.BASE, JSON.stringify(data), { headers: { "content-type": "application/json" } });
    check(response, { ok: (r) => r.status === 200 && r.json("id") === 1 });
  });
  sleep(0.01);
}`;

/**
 * Writes the stub of each bundle, and the caches. Returns the paths of those files.
 * @param {string} folder
 * @param {Map<string, string>} codes The code of each bundle, by the path of its stub.
 */
export async function writeStubsAndCaches(folder, codes) {
  for (const stub of codes.keys()) copyFileSync(new URL("recording-stub.mjs", import.meta.url), stub);
  const recorded = await recordRun(folder);
  const template = readFileSync(new URL("stub.mjs", import.meta.url), "utf8");
  return [...codes].flatMap(([stub, code]) => {
    const checksum = crc32(code);
    writeFileSync(stub, template.replace("CODE_CHECKSUM = 0", `CODE_CHECKSUM = ${checksum}`));
    const cache = stub.replace(/mjs$/, "cache");
    const bytes = recorded.get(basename(cache));
    if (bytes === undefined) return [stub];
    const head = Buffer.alloc(4);
    head.writeUInt32BE(crc32(bytes, checksum));
    writeFileSync(cache, Buffer.concat([head, bytes]));
    return [stub, cache];
  });
}

/**
 * Runs the script against a server in this process, and returns what the stubs have written, by name. If the run fails, the
 * program only starts more slowly.
 * @param {string} folder
 */
async function recordRun(folder) {
  const home = mkdtempSync(join(folder, "run-"));
  const server = createServer((_request, response) =>
    response.setHeader("content-type", "application/json").end('{"id":1}'),
  );
  try {
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
    writeFileSync(join(home, "script.js"), SCRIPT);
    const args = [
      join(folder, "main.mjs"),
      "run",
      "script.js",
      "--workers",
      "1",
      "-e",
      `BASE=http://127.0.0.1:${port}/`,
    ];
    // None of the user's settings may apply, because they could send this run's results somewhere.
    const { SystemRoot } = process.env;
    const env = { SystemRoot, NODE_COMPILE_CACHE: join(home, "compiled"), XDG_CACHE_HOME: home, XDG_STATE_HOME: home };
    await new Promise((ended) =>
      execFile(process.execPath, args, { cwd: home, env, timeout: TIMEOUT_MS, killSignal: "SIGKILL" }, ended),
    );
    const files = globSync("compiled/**/*.cache", { cwd: home });
    return new Map(files.map((file) => [basename(file), readFileSync(join(home, file))]));
  } catch {
    return new Map();
  } finally {
    server.close().closeAllConnections();
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  }
}
