// Helpers for the tests of sessions: a scenario's context, a fake driver, and readers for the series of an arena.

import { OpenCount } from "../../../node/budget/open-count.ts";
import { allocateArena, Arena } from "../../../node/engine/recording/arena.ts";
import { SeriesReader } from "../../../node/engine/recording/series-reader.ts";
import { shapeOf } from "../../../node/engine/recording/shape.ts";
import { Targets } from "../../../node/engine/session/targets.ts";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { gateOf } from "../support.ts";

/** Returns the context of a plan's first scenario, and the memory of its arena. */
export function contextOf(plan, protocols, gate = gateOf()) {
  const shape = shapeOf(plan);
  const memory = allocateArena(shape);
  const arena = new Arena(shape, memory);
  const targets = new Targets(plan.targets);
  return { run: "r", scenario: 0, targets, arena, memory, protocols, gate, observer: null, intervalOf: () => 0 };
}

export function seriesOf({ series }) {
  const reader = new SeriesReader();
  reader.add(series);
  return reader.all();
}

/** Returns the series of a metric, each as one object with its tags and its values. */
export function rowsOf(memory, metric) {
  return seriesOf(memory)
    .filter((one) => one.metric === metric)
    .map(({ tags, value }) => ({ ...Object.fromEntries(tags.map((tag) => [tag.name, tag.value])), ...value }));
}

export const failuresOf = (memory) => rowsOf(memory, "failures");

/** Responds synchronously according to the request's path. A request for an unknown path stays in flight. */
export class FakeProtocols {
  requests = [];
  sinks = [];
  forgotten = [];
  counts = new OpenCount();
  #responses;

  constructor(responses) {
    this.#responses = responses;
  }

  load() {
    return this;
  }

  send(request, sink) {
    this.requests.push(request);
    this.sinks.push(sink);
    const found = this.#responses[request.path];
    const response = typeof found === "function" ? found(request) : found;
    const exchange = exchangeOf(response ?? {});
    if (response !== undefined) sink.onSettled(exchange);
    return { abort: () => exchange };
  }

  endIteration() {}

  forget(scenarioKey, vus) {
    this.forgotten.push([scenarioKey, vus]);
  }
}

export function exchangeOf({ status = 200, error, text = "", tookMs = 10, ...more }) {
  const startMs = monotonicMs();
  return {
    status: error === undefined ? status : 0,
    error: error ?? null,
    startMs,
    writtenMs: startMs + 1,
    firstByteMs: startMs + 3,
    endMs: startMs + tookMs,
    bytesSent: 50,
    bytesReceived: 70,
    header: () => null,
    reason: () => "why",
    sample: () => Buffer.from(text),
    body: Buffer.from(text),
    ...more,
  };
}
