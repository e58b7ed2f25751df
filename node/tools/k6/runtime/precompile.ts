// The script with which a load thread precompiles before a run with an arrival rate. A script reaches HTTP by other code than
// a plan does, and the user's own script must not send anything before the run starts.

import { NO_INPUTS } from "../../../engine/resources.ts";
import type { PrecompilePlan } from "../../../engine/threads/runners.ts";
import { ENGINE_TOOLS } from "../../../engine/threads/tools.ts";
import type { Plan } from "../../../plan/types.ts";
import type { Bundle } from "./contract.ts";

/** This is written as the compiler would write it, because loading the compiler would take longer than the precompilation saves. */
const CODE = `return (() => ($k, $kr) => {
  const $kg = $k.globals(false);
  const http = $k.import("k6/http").default;
  const { check } = $k.import("k6");
  const iterate = () => { const $kf = $k.frame(); return $kf.end((async () => { try {
    const sent = http.get($kg.__ENV.ORIGIN + "/?n=" + $kg.__ITER);
    const response = sent === $kr.token ? $kf.got(await $kf.wait(1)) : sent;
    check(response, { ok: ({ status }) => status === 200 });
    return $kf.ret();
  } catch (error) { $kf.fail(error) } })()) };
  $k.exports = { default: iterate };
})();`;

/** Turns a plan with one scenario into a script that requests its target once in each iteration. */
export function precompilePlanOf(steps: Plan): PrecompilePlan {
  const bundle: Bundle = { format: 1, code: CODE, map: "", modules: ["k6", "k6/http"] };
  const bytes = Buffer.from(JSON.stringify(bundle));
  const file = new SharedArrayBuffer(bytes.length);
  new Uint8Array(file).set(bytes);
  const script = { bundle: "bundle", env: { ORIGIN: steps.targets[0]! }, options: {}, metrics: {} };
  const scenarios = steps.scenarios.map((scenario) => ({ ...scenario, exec: "default", flow: [] }));
  const plan: Plan = { ...steps, kind: "k6", script, scenarios };
  return { plan: { ...plan, ...ENGINE_TOOLS.of(plan).traits }, inputs: { ...NO_INPUTS, files: { bundle: file } } };
}
