// Runs a drawn plan in the simulator. The core, the steps, the recording and the summary are the product's own. The
// network and the target are not, and the target keeps a log.

import "../../node/tools/table.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { runtime } from "../../node/tools/flow/runtime/runtime.ts";
import { Random } from "../../sim/base/random.ts";
import { querySummaries } from "../../sim/checks/summary-queries.ts";
import { World } from "../../sim/world/world.ts";
import { partsOf, PROTOCOLS, publish, threadTime } from "../timeline/stage.ts";
import { SECONDS } from "./draw.ts";

export const FILE = "users.csv";
/** The file has a header. */
export const lineOf = (row) => row + 2;

/** Returns the target's log, the agents' names, and the reply that each living agent gives when asked for the summary. */
export function simulate(run) {
  const causes = run.crashes ? [{ what: "killed", agent: run.agents - 1, atS: 7, forS: 7 }] : [];
  const stage = { run: { agents: run.agents, causes }, random: new Random(run.seed), log: [], drawn: run };
  const plan = planOf(run);
  const threading = {
    threads: 1 + (run.seed % 2),
    iterationMs: [],
    runnerOf: (...args) => runnerOf(stage, plan, ...args),
  };
  const world = new World(run.seed, { threading, zones: run.zones });
  using _ = threadTime(stage);
  const { ids, published } = publish(stage, world, plan);
  world.runFor(stage.startMs + 1000 * (SECONDS + 40) - world.elapsedMs);
  return { log: stage.log, ids, replies: querySummaries(world, world.running(), published.spec.id) };
}

function planOf({ load, rows, order, hasHeader }) {
  const query = "?user={{ user }}&vu={{ vu }}&iteration={{ iterationInTest }}";
  const parsed = parsePlan(
    JSON.stringify({
      name: "p",
      target: "http://127.0.0.1:1",
      ...(hasHeader && { backendHeader: "x-pod" }),
      data: {
        users: {
          fields: ["user", "token"],
          rows: Array.from({ length: rows }, (_, row) => [row, `secret-of-user-${row}-4f9a7c`]),
          order,
          source: { file: FILE, lines: [0, lineOf(0), 1] },
        },
      },
      scenarios: {
        s: {
          ...load,
          flow: [
            { name: "cart", get: `/cart${query}` },
            {
              name: "order",
              post: `/order${query}`,
              headers: { authorization: "Bearer {{ token }}" },
              json: { of: "{{ user }}" },
              expect: { body: "done" },
            },
          ],
        },
      },
    }),
  );
  if (parsed.plan === undefined) throw new Error(JSON.stringify(parsed));
  return parsed.plan;
}

function runnerOf(stage, plan, thread, ofThread, agent) {
  const { entered, later } = partsOf(stage, thread, agent);
  const peers = Array.from({ length: 4 }, (_, i) => ({ address: `10.0.0.${i}`, port: 80, protocol: "HTTP/1.1" }));
  const send = (request, sink, startMs) => {
    const line = serve(stage, request, agent, thread);
    const headers = ["x-request-id", line.id, "x-pod", `pod-${line.instance}`];
    const body = Buffer.from(line.body);
    const exchange = {
      status: line.status,
      error: null,
      peer: peers[line.instance],
      body,
      bytesSent: 50,
      bytesReceived: 100,
      startMs,
      writtenMs: startMs,
      firstByteMs: startMs + line.tookMs,
      endMs: startMs + line.tookMs,
      headers: () => headers,
      header: (name) => (headers.includes(name) ? headers[headers.indexOf(name) + 1] : null),
      values: () => [],
      reason: () => "wrong",
      sample: () => body,
    };
    later(() => sink.onSettled(exchange), line.tookMs);
    return { abort: () => exchange };
  };
  const context = { ...ofThread, protocols: { ...PROTOCOLS, load: () => ({ send }) } };
  const runner = runtime.runnersOf(plan, false)(context);
  context.gate.release = entered(context.gate.release.bind(context.gate));
  return {
    iterationOf(...args) {
      const iteration = runner.iterationOf(...args);
      for (const method of ["begin", "interrupt"]) iteration[method] = entered(iteration[method].bind(iteration));
      return iteration;
    },
    release: (...args) => runner.release(...args),
  };
}

/** Decides the response to a request, and adds both to the log. */
function serve({ drawn: run, random, log, startMs }, { method, path, body: sent }, agent, thread) {
  const { searchParams, pathname } = new URL(path, "http://target");
  const [row, vu, iteration] = ["user", "vu", "iteration"].map((name) => Number(searchParams.get(name)));
  const drawnInstance = run.isSticky ? (7 * vu + (vu >> 2)) % run.instances : Math.floor(random.next() * run.instances);
  const instance = run.isRouted && pathname === "/cart" ? 0 : drawnInstance;
  const isPlanted = {
    row: row === run.bad,
    instance: instance === run.bad,
    agent: agent === run.badAgent,
    zone: agent % 2 === run.bad,
  };
  const isHit = pathname === "/order" && isPlanted[run.cause] && random.next() < run.strength;
  const atS = (thread.nowMs - startMs) / 1000;
  const isOut = run.outageAtS !== null && atS >= run.outageAtS && atS < run.outageAtS + run.outageS;
  const noise = isOut ? 504 : Number(Object.keys(run.noise).find((status) => random.next() < run.noise[status]));
  const status = noise || (isHit && !run.breaksBody ? 401 : 200);
  const id = `request-${log.length}`;
  const body = status === 200 && !isHit ? "done" : `broken ${id}`;
  const tookMs = random.between(60, 140) + (random.next() < 0.01 ? random.between(100, 900) : 0);
  log.push({ id, method, path, sent, row, vu, iteration, instance, agent, status, body, tookMs, atMs: thread.nowMs });
  return log.at(-1);
}
