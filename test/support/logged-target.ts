// A target with three instances whose log is the judge of a run's examples, and the checks that compare the two.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";

export const TOKEN = "k3J9xQv7LmP2sRt8WzYb4NcD";
export const COOKIE = "Zx81Qw72Er63Ty54Ui45Op36";
export const SLOW_MS = 700;

/** Each rule says whether a request fails. The first part of the path chooses one. */
const FAILS = {
  instance: ({ instance }) => instance === "pod-2",
  // This step reaches only one instance, which says nothing about its failures.
  pinned: ({ chance }) => chance < 0.5,
  random: ({ chance }) => chance < 0.3,
  user: ({ query }) => query.user === "revoked",
  always: () => true,
};

export async function startLoggedTarget() {
  const log = [];
  let seed = 1;
  const random = () => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647;
  const server = createServer(async (request, response) => {
    const url = new URL(request.url, `http://${request.headers.host}`);
    const rule = url.pathname.split("/")[1];
    const instance = `pod-${rule === "pinned" ? 1 : Math.floor(3 * random())}`;
    const query = Object.fromEntries(url.searchParams);
    const status = FAILS[rule]?.({ instance, query, chance: random() }) ? 500 : 200;
    const { method, headers } = request;
    const line = { id: `r${log.length}`, atMs: Date.now(), method, url: url.href, query, headers, instance, status };
    log.push(line);
    line.body = await text(request);
    line.answer = `answer to ${line.id}`;
    response.writeHead(status, {
      "x-request-id": line.id,
      "x-pod": instance,
      "set-cookie": ["first=1", `second=${COOKIE}`],
      ...(/gzip/.test(headers["accept-encoding"] ?? "") && { "content-encoding": "gzip" }),
    });
    const answer = `${line.answer} for ${headers.authorization ?? query.echo ?? "nobody"}`;
    const body = /gzip/.test(headers["accept-encoding"] ?? "") ? gzipSync(answer) : answer;
    setTimeout(() => response.end(body), rule === "slow" ? SLOW_MS : 0);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  return { url, log, [Symbol.dispose]: () => void server.close().closeAllConnections() };
}

/** Checks an example and its exchange against the line of the log with its request id, and returns that line. */
export function loggedLineOf(example, exchanges, log, { hasFailed = true } = {}) {
  const line = log.find(({ id }) => id === example.requestId);
  assert.ok(line, JSON.stringify(example));
  assert.deepEqual([example.method, example.url, example.status], [line.method, line.url, line.status]);
  if (example.instance !== undefined) assert.equal(example.instance, line.instance);
  const sinceMs = line.atMs - Date.parse(example.at);
  assert.ok(sinceMs > -250 && sinceMs < example.durationMs + 250, `it arrived ${sinceMs} ms after its start`);
  const { request, response } = exchanges[example.id];
  const sent = request.headers.filter(([name]) => !/^(authorization|cookie)$/i.test(name));
  assert.ok(sent.some(([name]) => name.toLowerCase() === "host"));
  for (const [name, value] of sent) assert.equal(value, line.headers[name.toLowerCase()], name);
  assert.equal(request.body?.text ?? "", line.body);
  assert.ok(response.headers.some(([name, value]) => name.toLowerCase() === "x-pod" && value === line.instance));
  if (hasFailed) assert.ok(response.body.text.startsWith(`${line.answer} for `), response.body.text);
  else assert.equal(response.body.omitted, "discarded");
  return line;
}

export function assertMasked(...results): void {
  for (const secret of [TOKEN, COOKIE]) assert.ok(!JSON.stringify(results).includes(secret), `${secret} is shown`);
}
