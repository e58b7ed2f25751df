// Decides which release an agent needs in order to run a plan. node/core/view/levels.ts explains the levels.

import { isArtilleryScript } from "./artillery.ts";
import { levelTwoSubscriptions } from "./audiences.ts";
import { newFeatures } from "./compatibility.ts";
import { allRequestsOf, type PlannedRequest, requestsOf } from "./requests.ts";
import { stepsIn } from "./steps.ts";
import { identityTemplates } from "./syntax/identity.ts";
import { compileJsonPath, parseJsonPath } from "./syntax/json-path.ts";
import type { Capture, Plan } from "./types.ts";

/** An agent of release 0.2.0 would run a script without these options of k6. */
const LEVEL_TWO_OPTIONS =
  "rps httpDebug dns localIPs blacklistIPs blockHostnames tlsVersion tlsCipherSuites features rampsAsK6".split(" ");

export interface RequiredLevel {
  /** It is 0 if every release can run the plan. */
  readonly level: number;
  /** Names what the plan needs that level for. Each entry completes the sentence "The plan uses …". */
  readonly features: readonly string[];
}

/** `document` is the canonical document of the plan. */
export function requiredLevel(plan: Plan, document: string): RequiredLevel {
  const ofLevelTwo = [...new Set(levelTwoFeatures(plan))];
  if (ofLevelTwo.length > 0) return { level: 2, features: ofLevelTwo };
  const features = newFeatures(plan, document);
  return { level: features.length === 0 ? 0 : 1, features };
}

/** Names everything that an agent of release 0.2.0 would refuse, or would send or check wrongly. */
function* levelTwoFeatures(plan: Plan): Generator<string> {
  yield* plan.levelTwo ?? [];
  yield* levelTwoSubscriptions(requestsOf(plan));
  yield* plan.script?.levelTwo ?? [];
  if (plan.script?.samples === true) yield "--out";
  for (const name of LEVEL_TWO_OPTIONS) if (plan.script?.options[name] !== undefined) yield `the option ${name}`;
  if (plan.scenarios.some(({ executor }) => "lateLimitMs" in executor)) yield "lateLimit";
  for (const http of [plan.phaseHttp, ...plan.scenarios.map((scenario) => scenario.http)])
    for (const key of ["localAddresses", "secureLoopback"] as const) if (http?.[key] !== undefined) yield key;
  if (identityTemplates(plan.tls).length > 0) yield "a client certificate from a variable";
  if (isArtilleryScript(plan)) yield "an Artillery file with JavaScript";
  // An agent must be able to read the setup and the teardown too, and any agent may be chosen to run them.
  const requests = allRequestsOf(plan);
  if (hasListInForm(plan, requests)) yield "a list in a form";
  for (const { step } of requests) {
    yield* step.levelTwo ?? [];
    if ("bodyOptions" in step) yield "bodySize, compress, sign or auth.digest";
  }
}

/**
 * Release 0.2.0 sends a list variable in a form as JSON. A path such as `$.ids` may give a list too, but to count every
 * such path would keep older agents from the many plans that only post a token.
 */
function hasListInForm({ setup = [] }: Plan, requests: readonly PlannedRequest[]): boolean {
  return requests.some(({ step, scenario: { vuSetup = [], flow } }) => {
    if (step.textBody?.hasFields !== true) return false;
    const fields = new Set(Array.from(step.body!.matchAll(/=\{\{\s*(\w+)\s*\}\}(?=&|$)/g), ([, name]) => name));
    return stepsIn([...setup, ...vuSetup, ...flow]).some((each) =>
      each.kind === "set"
        ? each.values.some(([variable, value]) => fields.has(variable) && Array.isArray(value))
        : each.kind === "request" && each.captures.some((capture) => fields.has(capture.variable) && isList(capture)),
    );
  });
}

function isList({ source, pick }: Capture): boolean {
  if (pick !== undefined) return pick === "all";
  if (source.kind !== "json" || parseJsonPath(source.path) !== null) return false;
  const query = compileJsonPath(source.path);
  return query.ok && !query.value.singularQuery();
}
