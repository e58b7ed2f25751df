// Compares what a hook can see with what it sees under Artillery, which properties/probe.ts has recorded.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { loadSource } from "../../../../node/cli/source/load-source.ts";
import { allocateArena } from "../../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../../node/engine/recording/shape.ts";
import { standaloneContext } from "../../../../node/engine/threads/standalone-context.ts";
import { runtimeOf } from "../../../../node/engine/threads/tools.ts";
import { filesOf } from "../../../../node/loader/files/plan-files.ts";
import { TargetGuard } from "../../../../node/net/guard.ts";
import { monotonicMs } from "../../../../node/timing/clock.ts";
import { FakeIo } from "../../../cli/fake-io.ts";
import "../../../support/cli.ts";
import { probe, RECORDED } from "./properties/probe.ts";

/** The user runs in this thread, because an agent would show only the first of so many warnings. */
async function runUser(file, log) {
  const loaded = await loadSource(file, {}, new FakeIo());
  const { plan } = loaded;
  const resources = { files: filesOf(loaded), secrets: {}, setupData: null, log, abort() {} };
  const [guard, memory] = [new TargetGuard({ loopbackOnly: true }), allocateArena(shapeOf(plan))];
  const context = standaloneContext(plan, { run: "run", guard, memory, resources });
  const runner = runtimeOf(plan).runnersOf(plan, true)(context);
  await new Promise((end) => runner.iterationOf(0, 0, 0, end).begin(null, monotonicMs()));
  context.protocols.close();
}

/** Maps the full name of each property to its type. */
function flattened(subjects) {
  const entries = Object.entries(subjects).flatMap(([subject, byType]) =>
    Object.entries(byType).flatMap(([type, names]) => names.split(" ").map((name) => [`${subject}.${name}`, type])),
  );
  return new Map(entries.map(([name, type]) => [name.replace(/^globalThis\./, ""), type]));
}

test("a property that Artillery gives a hook has the same type here, or a warning names it", async () => {
  const recorded = JSON.parse(readFileSync(RECORDED, "utf8"));
  const names = Object.entries(recorded).map(([subject, byType]) => [subject, Object.values(byType).join(" ")]);
  const logs = [];
  const log = ({ text }) => logs.push(text);
  const own = flattened(await probe((file) => runUser(file, log), { names: Object.fromEntries(names) }));
  const warned = new Set(logs.map((text) => /^The processor uses (\S+), which/.exec(text)?.[1] ?? assert.fail(text)));
  const differences = [...flattened(recorded)]
    .filter(([name, type]) => own.get(name) !== (warned.has(name) ? undefined : type))
    .map(([name, type]) => `${name}: ${own.get(name)} in place of ${type}`);
  assert.deepEqual(differences, []);
  for (const name of ["requestParams before.cookieJar", "response.req.getHeaders", "artillery.testRunId"])
    assert.ok(own.has(name), name);
  for (const name of ["context._httpsAgent", "response.pipe", "WebSocket"]) assert.ok(warned.has(name), name);
});
