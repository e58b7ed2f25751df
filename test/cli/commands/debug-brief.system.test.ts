// Tests that `loadswarm debug` prints a line for each request that passed, and the whole of one that failed.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, it } from "node:test";
import { listen } from "../../protocols/http/h1/servers.ts";
import { loadswarm } from "../../support/cli.ts";
import { assertLines, folder } from "./debug-support.ts";

const target = await listen(
  createServer(({ url }, response) => {
    if (url === "/login") response.writeHead(303, { location: "/home" }).end();
    else response.writeHead(url === "/missing" ? 404 : 200).end(JSON.stringify({ id: 7, page: `body of ${url}` }));
  }),
);
after(() => target[Symbol.asyncDispose]());

async function debugged(name: string, text: string, ...flags: string[]) {
  writeFileSync(join(folder, name), text);
  const { code, stdout } = await loadswarm("debug", join(folder, name), ...flags);
  const out = stdout.replaceAll(target.origin, "").replace(/[\d.]+ ms/g, "T");
  return { code, out, bodies: out.match(/(?<=body of )[^"]+/g) ?? [] };
}

const planOf = (...flow: object[]): string =>
  JSON.stringify({
    name: "test",
    target: target.origin,
    scenarios: { s: { executor: "shared-iterations", iterations: 1, vus: 1, flow } },
  });

it("a request that passed takes one line, unless --verbose or --full-bodies asks for more", async () => {
  const plan = planOf(
    { post: "/login", name: "sign in", redirects: 1, capture: { id: { json: "$.id" } }, expect: { status: 200 } },
    { think: "1s" },
    { get: "/orders/{{ id }}?api_key=5e6f7a8b9c0d" },
  );
  assert.deepEqual((await debugged("passing.json", plan)).out.split("\n"), [
    "Scenario s",
    "  ✓ sign in: POST /login, redirected to GET /home, 200 OK, T, captured id",
    "  ✓ GET /orders/7?api_key=***, 200 OK, T",
    "",
    "✓ 2 requests passed, 1 check passed, 1 capture passed",
    "",
  ]);
  for (const flag of ["--verbose", "--full-bodies"])
    assert.equal((await debugged("passing.json", plan, flag)).bodies.length, 2);
});

it("a request is shown in full if its status, a check or a capture fails, also among parallel ones", async () => {
  const plan = planOf(
    { parallel: [{ get: "/a" }, { get: "/missing" }, { get: "/b" }] },
    { get: "/checked", expect: { json: { "$.id": 8 } } },
    { get: "/c" },
    { get: "/captured", capture: { x: { json: "$.x" } } },
  );
  const { code, out, bodies } = await debugged("failing.json", plan);
  assert.deepEqual([code, bodies], [99, ["/missing", "/checked", "/captured"]]);
  assertLines(out, "> GET /missing", "< 404 Not Found", "> GET /checked", /^✗ check/, /^✓ GET \/c,/, /^✗ capture x/);
  assert.deepEqual(out.match(/(?<=✓ GET )\/\w+/g)!.sort(), ["/a", "/b", "/c"]);
});

it("a script's failed check shows the response that it checked, and not the latest", async () => {
  const script = `import http from "k6/http";
    import { check } from "k6";
    export default function () {
      const [whole, part] = [http.get("${target.origin}/whole"), http.get("${target.origin}/part")];
      http.get("${target.origin}/later");
      check(whole, { first: () => false });
      check(part.json(), { second: () => false });
      check(whole, { third: () => false });
    }`;
  const { out, bodies } = await debugged("earlier.js", script);
  assert.deepEqual(bodies, ["/whole", "/part"]);
  assertLines(
    out,
    "> GET /whole",
    "✗ check first",
    "> GET /part",
    "✗ check second",
    /whole \(continued/,
    "✗ check third",
  );
});

it("a script's failed check or exception shows the request before it", async () => {
  const script = `import http from "k6/http";
    import { check } from "k6";
    export default function () {
      check(http.get("${target.origin}/fine"), { good: () => true });
      check(http.get("${target.origin}/checked"), { good: () => true, bad: () => false, worse: () => false });
      http.get("${target.origin}/thrown").json().no.such;
    }`;
  const { code, out, bodies } = await debugged("script.js", script);
  assert.deepEqual([code, bodies], [99, ["/checked", "/thrown"]]);
  assertLines(out, "✓ GET /fine, 200 OK, T", "> GET /checked", "✗ check bad", "✗ check worse", "> GET /thrown");
  assert.doesNotMatch(out, /check good/);
});
