// Runs a flow of WebSocket steps or event streams as one VU, and reduces what was recorded.

import { runAlone } from "../../../node/engine/threads/precompile/run-alone.ts";
import { failuresOf, rowsOf, seriesOf } from "../../engine/session/support.ts";
import { guard, parsed, SCENARIO } from "../../tools/flow/runtime/support.ts";

export async function runFlow(target, flow, { scenario, top, iterations, ...options } = {}) {
  const plan = parsed({ target, scenarios: { a: { ...SCENARIO, flow, ...scenario } }, ...top });
  const memory = await runAlone(plan, 0, { guard, iterations, ...options });
  const rows = (metric) => rowsOf(memory, metric);
  return {
    series: () => seriesOf(memory),
    rows,
    total: (metric, field = "sum") => rows(metric).reduce((sum, row) => sum + row[field], 0),
    failures: failuresOf(memory)
      .map(({ kind, reason, count }) => `${count} ${kind}: ${reason}`)
      .sort(),
    checks: rows("checks").map(({ hits, total }) => hits === total),
  };
}
