// Compares the examples of an Artillery file's failures with the target's log, with a processor and without one.

import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";
import { WebSocketServer } from "ws";
import { runForExamples } from "../../support/examples-run.ts";
import { assertMasked, loggedLineOf, startLoggedTarget, TOKEN } from "../../support/logged-target.ts";

const rowsOf = (note: string): string =>
  Array.from(
    { length: 20 },
    (_, row) => `${row === 12 ? "revoked" : `user${row}`},${row === 1 ? '"a\r\nb"\r\n' : note}\r\n`,
  ).join("");

const PAYLOADS = {
  "without a header": { text: rowsOf("none") },
  "with a header": { text: `user,note\r\n${rowsOf("none")}`, skipHeader: true },
  "that is too large for the plan": { text: `\r\n${rowsOf("long".repeat(2000))}` },
  "of a spreadsheet": { text: `sep=;\r\n${rowsOf("none").replaceAll(",", ";")}` },
};

function run(config, scenario, text: string, hasProcessor: boolean, users: number) {
  const own = {
    ...config,
    phases: [{ duration: 1, arrivalCount: users }],
    ...(hasProcessor && { processor: "./hooks.cjs" }),
  };
  const test = JSON.stringify({ config: own, scenarios: [scenario] }, null, 2);
  const files = { "test.yml": test, "users.csv": text, "hooks.cjs": "module.exports = {};" };
  // A stall of the machine would otherwise drop arrivals, and leave too few failures to name a row.
  return runForExamples(files, { "late-limit": 60_000 });
}

for (const hasProcessor of [false, true]) {
  describe(hasProcessor ? "with a processor" : "without a processor", () => {
    for (const [title, { text, ...settings }] of Object.entries(PAYLOADS)) {
      it(`names the line of a payload ${title}`, async () => {
        using target = await startLoggedTarget();
        const payload = { path: "users.csv", fields: ["user", "note"], order: "sequence", ...settings };
        const get = (name, path, more = {}) => ({
          get: { name, url: `/${path}?user={{ user }}`, headers: { authorization: `Bearer ${TOKEN}` }, ...more },
        });
        const flow = [
          get("user", "user"),
          get("random", "random"),
          get("expected", "fine", { expect: [{ equals: ["{{ user }}", "nobody"] }, { contentType: "json" }] }),
          get("captured", "always", { capture: { json: "$.id", as: "id" } }),
        ];
        const config = { target: target.url, payload, plugins: { expect: {} } };
        if (!hasProcessor) flow[2] = get("expected", "always", { expect: [{ statusCode: 200 }] });
        const { summary, exchanges, failureOf } = await run(config, { flow }, text, hasProcessor, 100);
        const lineOf = (user) => text.split("\n").findIndex((line) => line.split(/[,;]/)[0] === user) + 1;
        assert.deepEqual(failureOf("user").common, { count: 5, row: { file: "users.csv", line: lineOf("revoked") } });
        assert.equal(failureOf("random").common, undefined);
        assert.deepEqual(new Set(summary.failures.map(({ name }) => name)), new Set(flow.map(({ get }) => get.name)));
        for (const { examples, name, kind } of summary.failures.filter(({ name }) => name !== "expected")) {
          assert.equal(examples.length, 5, `${name} ${kind}`);
          for (const example of examples) {
            // A plan ends its iteration in a step of its own, and the failure before that has the request.
            if (!hasProcessor && kind === "iteration_failed") continue;
            const { query } = loggedLineOf(example, exchanges, target.log);
            assert.deepEqual(example.rows, [{ file: "users.csv", line: lineOf(query.user) }]);
          }
        }
        for (const { id, requestId, url } of failureOf("expected").examples)
          assert.ok(exchanges[id].response && target.log.some((line) => line.id === requestId && line.url === url));
        assertMasked(summary, exchanges);
      });
    }

    it("gives a WebSocket's failed match its row, and with a processor its URL", async () => {
      const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
      using _ = { [Symbol.dispose]: () => server.close() };
      server.on("connection", (socket) =>
        socket.on("message", (user) => socket.send(JSON.stringify({ ok: String(user) === "revoked" ? "no" : "yes" }))),
      );
      await once(server, "listening");
      const target = `ws://127.0.0.1:${server.address().port}/chat`;
      const payload = { path: "users.csv", fields: ["user", "note"], order: "sequence" };
      const flow = [{ send: { payload: "{{ user }}", match: { json: "$.ok", value: "yes" } } }];
      const { summary } = await run({ target, payload }, { engine: "ws", flow }, rowsOf("none"), hasProcessor, 20);
      assert.ok(summary.failures.length > 0);
      for (const { examples } of summary.failures)
        assert.deepEqual(
          examples.map(({ url, rows }) => [url, rows]),
          [[hasProcessor ? target : undefined, [{ file: "users.csv", line: 15 }]]],
        );
    });
  });
}
