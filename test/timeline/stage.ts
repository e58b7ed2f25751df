// Connects the product's sessions to the simulator, with a driver that stands in for the network and the target.
//
// A stage has the `run` with its `agents` and `causes`, and the target's `answer(path, nowS)`.

import { monotonicMs } from "../../node/timing/clock.ts";
import { Read } from "../../node/timing/receive-times.ts";
import { EPOCH_MS } from "../../sim/world/world.ts";
import { isActive, OF_NETWORK } from "./draw.ts";

const TIMEOUT_MS = 30_000;
export const PROTOCOLS = { counts: { send() {}, settle() {} }, endIteration() {}, forget() {} };

/**
 * Sessions read the clock of their real thread, which must therefore show the time of the simulated one. What a plan's steps
 * put off to the next turn of the event loop runs right after the code that has put it off.
 */
export function threadTime(stage) {
  const { setImmediate } = globalThis;
  stage.immediates = [];
  globalThis.setImmediate = (call) => stage.immediates.push(call);
  performance.now = () => 0;
  const originMs = monotonicMs();
  performance.now = () => (stage.thread?.clock.monotonicMs() ?? 0) - originMs;
  return {
    [Symbol.dispose]() {
      delete performance.now;
      globalThis.setImmediate = setImmediate;
    },
  };
}

/** Forms the swarm, publishes the plan, sets the stage's `startMs` and schedules the causes. */
export function publish(stage, world, plan) {
  const ids = Array.from({ length: stage.run.agents }, () => {
    world.runFor(40);
    return world.join();
  });
  world.runFor(8000);
  let published;
  world.publish(ids.at(-1), plan, (reply) => (published = reply.run));
  world.runFor(1000);
  stage.startMs = world.agent(ids.at(-1)).runs.get(published.spec.id).control.startAtMs - EPOCH_MS;
  for (const cause of stage.run.causes) world.at(stage.startMs + 1000 * cause.atS, () => plant(world, ids, cause));
  return { ids, published };
}

function plant(world, ids, cause) {
  const id = ids[cause.agent % ids.length];
  if (["killed", "cut off", "paused", "short of CPU", ...OF_NETWORK].includes(cause.what)) cause.name = id;
  if (cause.what === "killed") world[cause.forS > 6.5 ? "crash" : "unplug"](id);
  if (cause.what === "paused") world.pause(id, 1000 * cause.forS);
  if (cause.what === "main thread stalled") world.slow(id, [1000 * cause.forS, 1000 * cause.forS], 1);
  if (cause.what !== "cut off") return;
  const partition = world.partition({ parts: [1, 1], style: "silent", oneWay: false }, [
    [id],
    world.living().filter((other) => other !== id),
  ]);
  world.at(world.elapsedMs + 1000 * cause.forS, () => world.heal(partition));
}

/** Returns a thread's driver, and the functions that make the clock show that thread's time before its code runs. */
export function partsOf(stage, thread, agent) {
  const enter = () => void (stage.thread = thread);
  const entered =
    (call) =>
    (...args) => {
      enter();
      const result = call(...args);
      while (stage.immediates.length > 0) stage.immediates.shift()();
      return result;
    };
  const later = (call, delayMs) => thread.later(entered(call), delayMs);
  const driver = { send: (request, sink, nowMs) => send(stage, thread, later, { ...request, agent }, sink, nowMs) };
  return { enter, entered, later, driver };
}

function endOf(sentS, endS, isStream, death) {
  if (death && isActive(death, sentS)) return { endS: sentS + 0.001, error: "refused" };
  if (death && sentS < death.atS && death.atS < endS) return { endS: death.atS, error: "reset" };
  const timeoutS = sentS + TIMEOUT_MS / 1000;
  return !isStream && endS > timeoutS ? { endS: timeoutS, error: "timeout" } : { endS, error: null };
}

/** Sends a request to the target, whose clock stands still while it is frozen. Lost packets look the same to their agent. */
function send({ run, answer, random, startMs: zeroMs }, thread, later, { path, agent, scenario }, sink, startMs) {
  const nowS = () => (thread.nowMs - zeroMs) / 1000;
  const sentS = nowS();
  const own = run.causes.filter((one) => !OF_NETWORK.includes(one.what) || one.agent % run.agents === agent);
  const causeOf = (...kinds) => own.find((one) => kinds.includes(one.what));
  const [freeze, death] = [causeOf("freezes", "loses packets", "never reaches"), causeOf("dies", "rejected")];
  const loss = causeOf("loses some packets");
  const resentMs = loss && isActive(loss, sentS) && random.next() < 0.6 ? random.pick([400, 600, 1400, 3000]) : 0;
  const frozenS = (untilS) =>
    freeze ? Math.max(0, Math.min(untilS, freeze.atS + freeze.forS) - Math.max(sentS, freeze.atS)) : 0;
  const after = (ms) => (frozenS(sentS + ms / 1000) > 0 ? sentS + ms / 1000 + frozenS(Infinity) : sentS + ms / 1000);
  const { status, waitMs: ownMs, bodyMs, body, isStream = false } = answer(path, sentS, scenario, agent);
  const waitMs = ownMs + resentMs;
  const isUnsent = run.causes.some((one) => one.cutsTarget && one.agent % run.agents === agent && isActive(one, sentS));
  const headS = isUnsent ? Infinity : after(waitMs);
  const { endS, error } = endOf(sentS, isUnsent ? Infinity : after(waitMs + bodyMs), isStream, death);
  if (!isUnsent) run.log?.push({ sentS, endS, isFailed: status >= 400 || error !== null });
  const at = (s) => startMs + 1000 * (s - sentS);
  const exchangeAt = (s) => ({
    status: s >= headS ? status : 0,
    error,
    startMs,
    writtenMs: startMs,
    firstByteMs: s >= headS ? at(headS) : 0,
    endMs: at(s),
    bytesSent: 50,
    bytesReceived: s >= headS ? 100 : 0,
    body: Buffer.from(body ?? ""),
    header: () => null,
    values: () => [],
    reason: () => error ?? "",
    sample: () => Buffer.alloc(0),
  });
  later(
    () => {
      const exchange = exchangeAt(endS);
      // The kernel's timestamp gives the response its true end, however late the thread reads it.
      sink.onSettled({ ...exchange, endDoubt: Object.assign(new Read(), { readMs: monotonicMs() }).endResponse() });
    },
    1000 * (endS - sentS),
  );
  return {
    isStream,
    get hasHeaders() {
      return nowS() >= headS;
    },
    get progress() {
      const s = Math.min(nowS(), endS);
      return s < headS ? 0 : isStream ? 1 : 1 + Math.floor(100 * (s - headS - frozenS(s) + frozenS(headS)));
    },
    abort: () => ({ ...exchangeAt(nowS()), error: null }),
  };
}
