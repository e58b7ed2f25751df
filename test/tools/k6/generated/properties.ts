// Judges what the target received from a generated script, by properties that hold however the iterations were timed.

import { isDeepStrictEqual } from "node:util";
import { digestOf } from "../../../support/real-k6.ts";

const range = (length: number) => Array.from({ length }, (_, i) => i);
const isUnique = (keys: string[]) => new Set(keys).size === keys.length;
const hasRate = ({ options }) => options.executor.endsWith("arrival-rate");

/** Returns true if a scenario may run while another does. */
function hasOverlap({ scenarios }): boolean {
  return scenarios.some((a) =>
    scenarios.some((b) => a !== b && (a.wave === b.wave || (a.isPatient && a.wave < b.wave))),
  );
}

/**
 * After scenarios that ran side by side, a later one may have a VU on another agent, or with an arrival rate in another
 * thread. docs/k6.md lists this difference.
 */
function mayHaveMoved(script, place: string, name: string): boolean {
  const isLater = script.scenarios.find((one) => one.name === name).wave > 0;
  const canMove = place === "three agents" || (place === "one process" && script.scenarios.some(hasRate));
  return isLater && canMove && hasOverlap(script);
}

function vuProperties(script, place: string, { iteration: all }) {
  const byInstance = [...Map.groupBy(all, ({ instance }) => instance).values()];
  const settled = all.filter(({ name }) => !mayHaveMoved(script, place, name));
  return {
    "__VU and __ITER are never sent twice": isUnique(all.map(({ vu, iter }) => `${vu} ${iter}`)),
    "__VU and iterationInScenario are never sent twice": isUnique(
      all.map(({ name, vu, iterationInScenario }) => `${name} ${vu} ${iterationInScenario}`),
    ),
    "iterationInTest is never sent twice": isUnique(
      all.map(({ name, iterationInTest }) => `${name} ${iterationInTest}`),
    ),
    "a VU has one id": all.every(({ vu, ids }) => vu >= 1 && ids.every((id) => id === vu)),
    "no id is above vusInitialized": all.every(({ vu, vus }) => vu <= vus),
    "a VU keeps its variables": settled.every((a) => settled.every((b) => a.vu !== b.vu || a.instance === b.instance)),
    "VUs share no variables": byInstance.every((own) => own.every(({ vu }) => vu === own[0].vu)),
    "__ITER counts the VU's iterations": settled.every(({ iter, runs }) => iter === runs),
    "iterationInInstance is __ITER": all.every(({ iter, iterationInInstance }) => iter === iterationInInstance),
    "iterationInScenario counts from 0": all.every((one) => one.iterationInScenario === one.runsInScenario),
    "a VU logs in once": all.every(
      ({ login, instance, isLogin, runs }) => login === instance && isLogin === (runs === 0),
    ),
    "cookies last as long as the options say": all.every(
      ({ cookie, instance, runs }) =>
        cookie === (runs === 0 || script.options.noCookiesReset ? `session=${instance}` : undefined),
    ),
    "a VU's tags end with its scenario": all.every(({ markedIn, name }) => markedIn === undefined || markedIn === name),
    "progress is a fraction": all.every(({ progress }) => progress >= 0 && progress <= 1),
  };
}

function dataProperties({ setup, teardown, iteration }) {
  const { data, rows } = setup[0] ?? { data: {}, rows: [] };
  return {
    "setup and teardown run once, as VU 0": [setup, teardown].every((runs) => runs.length === 1 && runs[0].vu === 0),
    "teardown gets setup's data": teardown.every((one) => isDeepStrictEqual(one.data, data)),
    "each VU has its own copy of setup's data": iteration.every(
      (one) => one.token === data.token && one.uses === one.runs,
    ),
    "all code sees the same shared array":
      teardown.every((one) => isDeepStrictEqual(one.rows, rows)) &&
      iteration.every(({ row, iterationInTest }) => row === rows[iterationInTest % rows.length]),
  };
}

function scenarioProperties({ name, isPatient, options: { executor, vus, iterations } }, received) {
  const own = received.iteration.filter((one) => one.name === name);
  const byVu = [...Map.groupBy(own, ({ vu }) => vu).values()];
  const total = executor === "per-vu-iterations" ? vus * iterations : iterations;
  const numbers = new Set(own.map(({ iterationInTest }) => iterationInTest));
  return {
    "a scenario has no more VUs than it asks for": vus === undefined || byVu.length <= vus,
    "fixed iterations are numbered from 0": total === undefined || numbers.isSubsetOf(new Set(range(total))),
    "all fixed iterations run": total === undefined || !isPatient || numbers.size === total,
    "each VU runs its own iterations":
      executor !== "per-vu-iterations" || byVu.every(({ length }) => length <= iterations),
    "a scenario sees the same constants in all iterations": own.every((one) =>
      isDeepStrictEqual(one.constants, own[0].constants),
    ),
  };
}

/** Returns what must be the same as under k6. A short scenario may have sent nothing, and then has null. */
export function factsOf(script, { iteration, setup }) {
  const constants = script.scenarios.map(({ name }) => iteration.find((one) => one.name === name)?.constants);
  return { vus: setup[0]?.vus, constants: constants.map((each) => (each ? digestOf(each) : null)) };
}

function comparisons(script, received, ofK6) {
  const { vus, constants } = factsOf(script, received);
  // k6 lends the VUs of a ramp to other scenarios while the ramp is low. docs/k6.md lists this difference.
  const mayNeedMore =
    hasOverlap(script) &&
    script.scenarios.some(
      ({ options }) => options.executor === "ramping-vus" || options.maxVUs > options.preAllocatedVUs,
    );
  return {
    "a scenario has k6's function, executor, env and tags": constants.every(
      (ours, i) => ours === null || ofK6.constants[i] === null || ours === ofK6.constants[i],
    ),
    "setup sees k6's number of VUs": mayNeedMore ? vus >= ofK6.vus : vus === ofK6.vus,
  };
}

/** Returns the properties that do not hold. `place` is "k6", "one process" or "three agents". */
export function violationsOf(script, place: string, received, ofK6): string[] {
  const groups = [
    { "iterations run": received.iteration.length > 0 },
    vuProperties(script, place, received),
    dataProperties(received),
    ...script.scenarios.map((scenario) => scenarioProperties(scenario, received)),
    comparisons(script, received, ofK6),
  ];
  return [...new Set(groups.flatMap((group) => Object.keys(group).filter((property) => !group[property])))];
}
