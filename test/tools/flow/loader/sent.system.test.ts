// Checks what a target receives from a command that is given a URL.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const PROGRAM = fileURLToPath(new URL("../../../../node/loadswarm.sh", import.meta.url));

it("a path keeps its two slashes, and Connection: close gives each request a connection", async (t) => {
  const requests = [];
  const sockets = new Set();
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    sockets.add(request.socket);
    response.end();
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const url = `http://127.0.0.1:${server.address().port}//a?b=1`;
  await promisify(execFile)(PROGRAM, ["run", url, "-H", "Connection: close", "-n", "4", "-c", "1"]);
  assert.deepEqual(requests, Array(4).fill("GET //a?b=1"));
  assert.equal(sockets.size, 4);
});
