// Tests the timing of request phases against a target that delays at known points.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { it } from "node:test";
import { PHASES } from "../../node/metrics/results.ts";
import { quantile, sketchCount, type SketchData } from "../../node/metrics/sketch.ts";
import { listen, OK, onRequest } from "../protocols/http/h1/servers.ts";
import { iterations, planOf, run, scenario, step } from "./support.ts";

/** The target's timers may fire up to this much early. */
const EARLY_MS = 2;

const named = (phases: readonly SketchData[]) =>
  Object.fromEntries(PHASES.map((name, i) => [name, phases[i]!])) as Record<(typeof PHASES)[number], SketchData>;

it("waiting and receiving match the target's delays, only new connections take connect time, and the phases add up", async () => {
  await using target = await listen(
    onRequest((socket) => {
      setTimeout(() => socket.write(OK.slice(0, 20)), 40);
      setTimeout(() => socket.write(OK.slice(20)), 100);
    }),
  );
  const { last } = await run(planOf(target.origin, scenario(iterations(2, 10), [step("/")])));
  const { requests, duration, waiting } = last.byStep.steps[0]!;
  const phases = named(last.totals.scenarios[0]!.phases);
  for (const sketch of [waiting, ...Object.values(phases)]) assert.equal(sketchCount(sketch), requests);
  assert.ok(waiting.min >= 40 - EARLY_MS, String(waiting.min));
  assert.ok(phases.receiving.min >= 60 - EARLY_MS - (waiting.max - 40), String(phases.receiving.min));
  assert.equal(phases.tls_handshaking.max, 0);
  const connected = requests - (phases.connecting.count[0] ?? 0);
  assert.ok(requests > target.connections() && connected <= 2, `${connected} connected, ${requests} requests`);
  assert.ok(phases.connecting.max > 0);
  const sum = [waiting, ...Object.values(phases)].reduce((total, sketch) => total + sketch.sum, 0);
  // On a busy machine the time of a first byte can be in doubt, and then waiting and receiving overlap.
  const [least, most] = [duration.sum - 0.01 * requests, duration.sum + phases.receiving.sum / 2];
  assert.ok(sum > least && sum < most, `${sum}, ${duration.sum}`);
});

it("a response in one chunk has zero receiving time, and every new connection has a connect time", async () => {
  await using target = await listen(onRequest((socket) => socket.write(OK)));
  const flow = [step("/")];
  const { last } = await run(planOf(target.origin, scenario(iterations(2, 10), flow, { http: { close: "close" } })));
  const { requests } = last.byStep.steps[0]!;
  const { connecting, receiving } = named(last.totals.scenarios[0]!.phases);
  assert.ok(requests > 0 && quantile(connecting, 0) > 0, String(connecting.min));
  assert.deepEqual([sketchCount(connecting), quantile(receiving, 0.5)], [requests, 0]);
});

it("an unwritten request has no phases, and a timed-out request has a sending phase but no receiving phase", async () => {
  await using silent = await listen(createServer());
  // The timeout must leave a busy machine the time to connect and to write.
  const { last } = await run(planOf(silent.origin, scenario(iterations(3, 3), [step("/", { timeoutMs: 2_000 })])));
  const { requests } = last.byStep.steps[0]!;
  const timedOut = named(last.totals.scenarios[0]!.phases);
  assert.deepEqual([sketchCount(timedOut.sending), sketchCount(timedOut.receiving)], [requests, 0]);
  const gone = await listen(createServer());
  await gone[Symbol.asyncDispose]();
  const { last: refused } = await run(planOf(gone.origin, scenario(iterations(3, 3), [step("/")])));
  assert.deepEqual(refused.totals.scenarios[0]!.phases.map(sketchCount), [0, 0, 0, 0, 0]);
});

it("no phases are recorded for the undici client, which does not report them", async () => {
  await using target = await listen(onRequest((socket) => socket.write(OK)));
  const { last } = await run(
    planOf(target.origin, scenario(iterations(2, 10), [step("/")], { http: { client: "undici" } })),
  );
  assert.equal(sketchCount(last.byStep.steps[0]!.duration), last.byStep.steps[0]!.requests);
  assert.deepEqual(last.totals.scenarios[0]!.phases.map(sketchCount), [0, 0, 0, 0, 0]);
});
