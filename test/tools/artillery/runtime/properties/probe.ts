// Runs probe.cjs, and records what it sees under Artillery's own runner in artillery.json:
//
//   npm install --prefix /tmp/artillery artillery@2.0.34
//   node test/tools/artillery/runtime/properties/probe.ts /tmp/artillery/node_modules/artillery

import { execFile } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { startTarget } from "../../../../engine/support.ts";

export const RECORDED = join(import.meta.dirname, "artillery.json");

/** `run` gets the path of an Artillery file. Returns the names of each object's properties, by their type. */
export async function probe(run, variables = {}) {
  let report = "null";
  await using target = await startTarget(async (request, response) => {
    if (request.url === "/reset") return request.socket.destroy();
    if (request.url === "/report") report = await text(request);
    response.writeHead(200, { "set-cookie": "a=1" }).end("fine");
  });
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-probe-"));
  const config = { target: target.url, processor: join(import.meta.dirname, "probe.cjs"), variables };
  const hooks = { beforeRequest: "before", afterResponse: "after" };
  const flow = [{ get: { url: "/" } }, { post: { url: "/", json: { a: 1 }, ...hooks } }, { post: { url: "/reset" } }];
  const file = join(folder.path, "test.json");
  writeFileSync(file, JSON.stringify({ config, scenarios: [{ onError: "failed", flow }] }));
  await run(file);
  return JSON.parse(report);
}

if (import.meta.main) {
  const env = { PATH: process.env.PATH, ARTILLERY_DISABLE_TELEMETRY: "true" };
  const program = join(process.argv[2], "bin/run");
  const types = await probe((file) => promisify(execFile)(process.execPath, [program, "run", file], { env }));
  writeFileSync(RECORDED, `${JSON.stringify(types, null, 2)}\n`);
}
