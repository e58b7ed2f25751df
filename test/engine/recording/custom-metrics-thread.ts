// A real load thread that also records custom metrics when it receives a run, as a script would.

import { parentPort, workerData } from "node:worker_threads";
import { Arena } from "../../../node/engine/recording/arena.ts";
import "../../../node/tools/table.ts";

const { life, index } = workerData;

function record(message) {
  if (message.kind !== "start" || message.run === "warm-up") return;
  const { series } = new Arena(message.shape, message.memory);
  const slot = (metric, type) => series.intern({ metric, tags: [{ name: "k", value: "v", isReserved: false }] }, type);
  series.add(slot("orders", "counter"), 2.5);
  series.set(slot("queue", "gauge"), 10 * life - index, 1000 * life + index);
  series.hit(slot("paid", "rate"), life === 0);
  for (const value of [-3e9, 0, 1e-12, 7]) series.observe(slot("profit", "trend"), value);
  if (life === 0 && index === 0) throw new Error("This thread crashes on purpose.");
}

// The metrics are recorded before the thread sees the message, because it may report the run as finished at once.
const on = parentPort.on.bind(parentPort);
parentPort.on = (event, listener) =>
  on(event, (message) => {
    record(message);
    listener(message);
  });
await import("../../../node/engine/threads/worker.ts");
