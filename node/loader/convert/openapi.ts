// Converts the description of an API to a plan that calls each operation once.

import { mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { firstNames } from "../../summary/format.ts";
import { Collections } from "./collections.ts";
import { readDescription } from "./description.ts";
import { isReadMethod } from "./http.ts";
import { secretsNote } from "./names.ts";
import { Flow } from "./operation-flow.ts";
import { nameOf } from "./operation-step.ts";
import { type Operation, operationsOf, serverOf } from "./operations.ts";
import { commented, filled, plainName } from "./plan-text.ts";
import { type Conversion, refusal, THRESHOLDS } from "./recorded.ts";

export interface OpenApiOptions {
  readonly includesWrites: boolean;
  /** Tags, and beginnings of paths. If the list is empty, all operations are kept. */
  readonly only: readonly string[];
}

/** More comments on what is left out could take a plan beyond its size limit. */
const MAX_COMMENTS = 2000;
const MAX_LISTED = 5;
const ENV_COMMENT = "Set these here, or with -e NAME=VALUE. An empty one skips its steps, and the others are guesses.";
const FALLBACK_TARGET = "http://127.0.0.1:8080";

/** `source` is the path or the URL of the text, and `shown` the same for messages. */
export async function convertOpenApi(
  text: string,
  source: string,
  shown: string,
  options: OpenApiOptions,
): Promise<Conversion> {
  const notes: string[] = [];
  const description = await readDescription(text, source, shown, notes);
  const from = /^https?:/.test(source) ? new URL(source) : null;
  const { origin } = serverOf(description, from);
  const operations = operationsOf(description, from);
  const flow = new Flow(origin, chosen(operations, options, shown), new Collections(operations));
  for (const [reason, left] of Map.groupBy(flow.leftOut.keys(), (each) => flow.leftOut.get(each)))
    notes.push(`left out ${firstNames(left.map(nameOf), MAX_LISTED)}: ${reason}`);
  if (flow.leftOut.size > 0)
    notes.push("to test an operation that was left out, add a step for it to the plan by hand");
  if (!options.includesWrites && operations.some(({ method }) => !isReadMethod(method)))
    notes.push(
      `operations that change data are left out (--writes adds those that create objects, and that change or delete only these)`,
    );
  if (flow.steps.length === 0) throw refusal([`${shown} has no operation to convert`, ...notes].join("; "), "");
  const env = Object.fromEntries(flow.steps.flatMap(({ writer }) => [...writer.env]));
  const awaited = flow.awaitedKeys();
  for (const key of awaited) env[key] = "";
  const skipped = flow.steps.filter(({ writer }) => !awaited.isDisjointFrom(writer.env)).length;
  const secrets = new Set(flow.steps.flatMap(({ writer }) => [...writer.secrets]));
  const marked = flow.steps.filter(({ writer }) => writer.unknown.size > 0).length;
  const kept = flow.steps.map(({ operation }) => operation);
  const writes = kept.filter(({ method }) => !isReadMethod(method)).map(nameOf);
  if (options.includesWrites)
    notes.push(
      writes.length === 0
        ? "the plan has no step that changes data, because none is known to be safe; add those that you want by hand"
        : `each iteration makes these writes: ${writes.join(", ")}; run the plan only against a test system`,
    );
  if (flow.steps.some(({ credentials }) => "authorization" in mapOrEmpty(credentials["headers"])))
    notes.push(
      'the plan sends its secret as the whole Authorization header, so begin the secret with the prefix that the API wants, such as "Token "',
    );
  const others = [...new Set(kept.map(({ server }) => server.origin ?? origin))].filter((each) => each !== origin);
  if (others.length > 0)
    notes.push(
      `some operations have their own server, so the plan also loads ${others.join(", ")}; remove their steps unless you may test that too`,
    );
  if (origin === null)
    notes.push(
      `the description names no host, so change the plan's target from ${FALLBACK_TARGET}, or run it with --target`,
    );
  if (marked > 0)
    notes.push(
      `${marked} of ${flow.steps.length} steps need a value that the description does not give; search the plan for "Needs a value", and fill in each`,
    );
  if (skipped > 0)
    notes.push(
      `the plan skips ${skipped} of its steps until you set ${firstNames([...awaited], MAX_LISTED)}, under env in the plan or with -e NAME=VALUE`,
    );
  const name = plainName(String(mapOrEmpty(description["info"])["title"] ?? ""), "api");
  const plan = {
    name,
    target: others.length === 0 ? (origin ?? FALLBACK_TARGET) : [origin ?? FALLBACK_TARGET, ...others],
    ...filled("env", commented(env, ENV_COMMENT)),
    ...filled("defaults", flow.takeDefaults()),
    scenarios: { [name]: { executor: "shared-iterations", vus: 1, iterations: 1, flow: flow.guarded() } },
    thresholds: THRESHOLDS,
  };
  const comments = Array.from(flow.leftOut, ([operation, reason]) => `Left out ${nameOf(operation)}: ${reason}.`);
  if (comments.length > 0) commented(plan, ...comments.slice(0, MAX_COMMENTS));
  return { plan, notes: [...notes, ...secretsNote([...secrets])].map((note) => `${shown}: ${note}`) };
}

function chosen(all: readonly Operation[], { includesWrites, only }: OpenApiOptions, shown: string): Operation[] {
  const matches = ({ tags, path }: Operation, wanted: string): boolean =>
    wanted.startsWith("/") ? `${path}/`.startsWith(wanted.replace(/\/?$/, "/")) : tags.includes(wanted);
  const unknown = only.find((wanted) => !all.some((operation) => matches(operation, wanted)));
  if (unknown !== undefined) {
    const tags = [...new Set(all.flatMap((operation) => operation.tags))].slice(0, 10 * MAX_LISTED);
    throw refusal(
      `no operation of ${shown} has the tag or path ${unknown}`,
      tags.length > 0 ? `Its tags are ${tags.join(", ")}.` : "",
    );
  }
  return all
    .filter((operation) => only.length === 0 || only.some((wanted) => matches(operation, wanted)))
    .filter(({ method }) => includesWrites || isReadMethod(method));
}
