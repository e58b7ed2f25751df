// Holds a summary's examples and common causes against the target's log.

import assert from "node:assert/strict";
import { EPOCH_MS } from "../../sim/world/world.ts";
import { FILE, lineOf } from "./simulated.ts";

/** The clocks of the simulated agents differ a little. */
const MAX_CLOCK_ERROR_MS = 100;

/** The summary names two values if their requests differ by less than 1.5 times. It estimates those, so this is a little more. */
const MAX_ALIKE_RATIO = 1.6;

const isPlantedFailure = ({ name, status }) => name === "order" && (status === 200 || status === 401);

export function judge(run, { log, ids, replies }) {
  const [{ summary, exchanges }, ...others] = replies;
  for (const other of others) assert.deepEqual(other.summary.failures, summary.failures, "all agents tell the same");
  const lines = new Map(log.map((line) => [line.id, line]));
  const lineFor = (example) => checkedLine(run, ids, example, lines.get(example.requestId), exchanges[example.id]);
  for (const failure of summary.failures) {
    const own = log.filter(
      ({ path, status, body }) => path.startsWith(`/${failure.name}`) && status === failure.status && body !== "done",
    );
    assert.equal(failure.examples?.length, Math.min(5, failure.count), "a failure has up to five examples");
    for (const example of failure.examples) assert.ok(own.includes(lineFor(example)), "an example has the cause");
    // What a crashed agent did in its last moments is in no report.
    if (!run.crashes) assertNear(failure.firstAt, own[0]);
    if (!run.crashes) assertNear(failure.lastAt, own.at(-1));
    checkCommon(run, ids, failure, own, log);
  }
  assert.equal(summary.failures.some(isPlantedFailure), run.cause !== "none");
  const slowest = summary.slowestRequests.map(lineFor);
  if (run.crashes) checkSurvivors(run, ids, summary, log);
  else assert.deepEqual(slowest, log.toSorted((a, b) => b.tookMs - a.tookMs).slice(0, 5));
  assert.doesNotMatch(JSON.stringify([summary, exchanges]), /secret-of-user/);
}

function assertNear(time, line) {
  assert.ok(
    Math.abs(Date.parse(time) - EPOCH_MS - line.atMs) <= MAX_CLOCK_ERROR_MS,
    `${time} is not that of ${line.id}`,
  );
}

function checkedLine(run, ids, { id: _id, name: _name, at, durationMs, ...example }, line, exchange) {
  assert.deepEqual(example, {
    agent: ids[line.agent],
    vu: line.vu,
    iteration: line.iteration,
    method: line.method,
    url: `http://127.0.0.1:1${line.path}`,
    status: line.status,
    address: `10.0.0.${line.instance}:80`,
    ...(run.hasHeader && { instance: `pod-${line.instance}` }),
    requestId: line.id,
    rows: [{ file: FILE, line: lineOf(line.row) }],
  });
  assertNear(at, line);
  assert.ok(Math.abs(durationMs - line.tookMs) < 0.01);
  const { request, response } = JSON.parse(exchange);
  assert.equal(request.body?.text, line.sent ?? undefined);
  assert.equal(response.body?.text ?? line.body, line.body);
  if (line.status !== 200) assert.equal(response.body.text, line.body);
  return line;
}

/** The planted cause must be named if the log leaves no doubt, and nothing else may be. */
function checkCommon(run, ids, failure, own, log) {
  const { count, ...named } = failure.common ?? {};
  const instanceNamed = (index) => (run.hasHeader ? `pod-${index}` : `10.0.0.${index}:80`);
  const planted = {
    row: { file: FILE, line: lineOf(run.bad) },
    instance: instanceNamed(run.bad),
    agent: ids[run.badAgent],
    zone: run.zones[run.bad],
  };
  if (!isPlantedFailure(failure)) return assert.deepEqual(named, {}, `${failure.name} ${failure.status} has no cause`);
  const isDoubtful = own.length < (run.cause === "row" ? 6 : 20);
  if (isDoubtful && failure.common === undefined) return;
  // With kept connections, an agent and an instance can have the same failures and nearly the same requests.
  const requestsWith = (kind) => log.filter((line) => line[kind] === own[0][kind]).length;
  const [{ agent, instance }] = own;
  const names = { agent: ids[agent], instance: instanceNamed(instance) };
  const other = { agent: "instance", instance: "agent" }[run.cause];
  const isShared = run.isSticky && own.every((line) => line[other] === own[0][other]);
  const isAlike = isShared && requestsWith(other) < MAX_ALIKE_RATIO * requestsWith(run.cause);
  if (isAlike && named[other] === names[other]) delete named[other];
  assert.deepEqual(named, { [run.cause]: planted[run.cause] }, `${own.length} failures have a cause`);
  assert.equal(count, own.length);
}

/** An early failure of the crashed agent is among the examples if it was one of the first five. */
function checkSurvivors(run, ids, summary, log) {
  const early = log.filter(({ status, path }) => status === 503 && path.startsWith("/cart")).slice(0, 4);
  const examples = summary.failures.find(({ name, status }) => name === "cart" && status === 503)?.examples ?? [];
  for (const line of early.filter(({ agent, atMs }) => agent === run.agents - 1 && atMs < log[0].atMs + 4000))
    assert.ok(
      examples.some(({ requestId, agent }) => requestId === line.id && agent === ids.at(-1)),
      line.id,
    );
}
