// Runs plans in this thread against a real server that records what it receives.

import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { runAlone } from "../../../../node/engine/threads/precompile/run-alone.ts";
import { TargetGuard } from "../../../../node/net/guard.ts";
import { parsePlan } from "../../../../node/plan/parse.ts";
import { failuresOf, rowsOf } from "../../../engine/session/support.ts";
import { startTarget } from "../../../engine/support.ts";

export const guard = new TargetGuard({ loopbackOnly: true });
export const SCENARIO = { executor: "shared-iterations", vus: 1, iterations: 1 };

/** `routes` maps a path to its JSON response, or to a function that returns one or responds itself. */
export async function startRecorder(routes = {}) {
  const requests = [];
  const target = await startTarget(async (request, response) => {
    const body = await buffer(request);
    const { method, url, headers, socket } = request;
    requests.push({ method, url, headers, body, text: body.toString(), port: socket.remotePort });
    const route = routes[url.split("?")[0]] ?? {};
    const value = typeof route === "function" ? await route(response, request) : route;
    if (!response.writableEnded) response.end(typeof value === "string" ? value : JSON.stringify(value));
  });
  return Object.assign(target, { requests });
}

export function parsed(document, options) {
  const result = parsePlan(JSON.stringify({ name: "x", ...document }), options);
  assert.ok(result.ok, JSON.stringify(result.faults));
  // An agent has only the canonical document, so that must give the same plan.
  const again = parsePlan(result.document);
  assert.deepEqual([again.plan, again.document], [result.plan, result.document]);
  return again.plan;
}

export function inputsOf({ files = {}, secrets = {}, setupData = null } = {}) {
  const shared = Object.entries(files).map(([name, bytes]) => {
    const memory = new SharedArrayBuffer(bytes.length);
    new Uint8Array(memory).set(bytes);
    return [name, memory];
  });
  return { files: Object.fromEntries(shared), secrets, setupData };
}

/** Runs a flow as one VU, and returns what the target received and what was recorded. */
export async function journey(flow, { routes, scenario, top, env, iterations, ...inputs } = {}) {
  await using target = await startRecorder(routes);
  const plan = parsed({ target: target.url, scenarios: { a: { ...SCENARIO, flow, ...scenario } }, ...top }, { env });
  const memory = await runAlone(plan, 0, { guard, iterations, inputs: inputsOf(inputs) });
  const failures = failuresOf(memory);
  return {
    urls: target.seen,
    requests: target.requests,
    memory,
    failures,
    failed: failures
      .filter(({ kind }) => kind === "iteration_failed")
      .map(({ name, reason, count }) => `${count} ${name}: ${reason}`),
    checks: Object.fromEntries(rowsOf(memory, "checks").map(({ check, hits, total }) => [check, hits === total])),
  };
}
