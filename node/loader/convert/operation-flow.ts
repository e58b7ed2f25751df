// Puts the operations of a description into a flow that writes only what it owns.
//
// A write is left out unless it creates an object in a collection, or is a PUT, PATCH or DELETE of such an object. Every
// id that it sends comes from a creation of the same iteration. Only a read may take an id from a list or an example.

import { LIMITS } from "../../plan/defaults.ts";
import { mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { jsonPathOf } from "../../plan/syntax/json-path.ts";
import { type Collections, parametersIn, shapeOf } from "./collections.ts";
import { isReadMethod } from "./http.ts";
import { collectionOf, Names, subjectOf } from "./names.ts";
import { StepWriter } from "./operation-step.ts";
import type { Operation } from "./operations.ts";
import { commented } from "./plan-text.ts";
import type { Values } from "./recorded.ts";
import { flattened, idPathIn } from "./schemas.ts";
import { WriteValues } from "./write-values.ts";

/** A plan with this many steps still fits into its size limit. */
const MAX_STEPS = LIMITS.requests / 5;

interface Step {
  readonly operation: Operation;
  readonly step: Values;
  readonly writer: StepWriter;
  readonly credentials: Values;
  readonly sources: readonly Source[];
}

/** An id that earlier steps capture. They get the `captures` only once a step that uses the id is kept. */
interface Source {
  readonly variable: string;
  readonly condition: string;
  readonly captures: readonly (readonly [Step, variable: string, capture: Values])[];
}

export class Flow {
  readonly steps: Step[] = [];
  /** The operations that have no step, each with the reason. */
  readonly leftOut = new Map<Operation, string>();
  readonly #origin: string | null;
  readonly #collections: Collections;
  readonly #variables = new Names();
  readonly #sources = new Map<string, Source>();
  /** The steps that create in a collection and those that list it, by its shape. */
  readonly #creations = new Map<string, Step>();
  readonly #lists = new Map<string, Step>();

  /** Creations come first, each after those that it needs, and objects are deleted last and in reverse. */
  constructor(origin: string | null, operations: readonly Operation[], collections: Collections) {
    this.#origin = origin;
    this.#collections = collections;
    const waiting = new Set(operations.toSorted((a, b) => a.path.split("{").length - b.path.split("{").length));
    const take = (method: string): Operation[] => [...waiting].filter((each) => each.method === method);
    const lists = new Map(take("get").map((each) => [shapeOf(each), each]));
    for (let count = -1; count < this.steps.length;) {
      count = this.steps.length;
      for (const post of take("post")) {
        if (!this.#add(post)) continue;
        waiting.delete(post);
        const list = lists.get(shapeOf(post));
        if (list !== undefined && waiting.delete(list)) this.#addBeforeCreation(list);
      }
    }
    const shapes = [...this.#creations.keys()].map((shape) => `${shape}/{}`);
    const deletes = take("delete").sort((a, b) => shapes.indexOf(shapeOf(b)) - shapes.indexOf(shapeOf(a)));
    const others = [...waiting].filter(({ method }) => method !== "post" && method !== "delete");
    for (const operation of [...others, ...deletes]) this.#add(operation);
  }

  /** The list shows what was there before the last step, so that step is skipped whenever the list lacks a value. */
  #addBeforeCreation(list: Operation): void {
    const creation = this.steps.at(-1)!;
    if (!this.#add(list, this.steps.length - 1)) return;
    for (const [key, value] of this.steps.at(-2)!.writer.env) creation.writer.env.getOrInsert(key, value);
  }

  #add(operation: Operation, at = this.steps.length): boolean {
    const added = this.#stepFor(operation);
    if (typeof added === "string") {
      this.leftOut.set(operation, added);
      return false;
    }
    this.leftOut.delete(operation);
    this.steps.splice(at, 0, added);
    for (const [{ step }, variable, capture] of added.sources.flatMap(({ captures }) => captures))
      step["capture"] = { ...mapOrEmpty(step["capture"]), [variable]: capture };
    if (operation.method === "post") this.#creations.getOrInsert(shapeOf(operation), added);
    if (operation.method === "get") this.#lists.getOrInsert(shapeOf(operation), added);
    return true;
  }

  /** Returns the step, or why there is none. */
  #stepFor(operation: Operation): Step | string {
    const { method, path } = operation;
    // Each creation leaves room for its DELETE.
    if (this.steps.length + (method === "delete" ? 0 : this.#creations.size + 1) >= MAX_STEPS)
      return `a plan gets at most ${MAX_STEPS} steps (--only chooses among them)`;
    if (operation.isStream) return "it returns an event stream, which needs a step of the kind sse";
    const isRead = isReadMethod(method);
    if (isRead && operation.isNamedAsAction)
      return "its name says that it changes something, although its method only reads";
    const parameters = parametersIn(path);
    const keys = method === "post" ? this.#collections.keysOf(operation) : parameters.slice(-1).map(({ name }) => name);
    if (!isRead && (method === "post" ? keys.length === 0 : !shapeOf(operation).endsWith("/{}")))
      return method === "post"
        ? "the description does not show that it creates an object and returns its id, so it might change existing data"
        : "its path does not end in the id of one object, so it might change existing data";
    const variables = new Map<string, string>();
    const sources: Source[] = [];
    for (const { name, before } of parameters) {
      const shape = shapeOf(operation, before);
      const source = this.#madeIn(shape, name) ?? (isRead ? this.#firstIn(shape, name) : undefined);
      if (source === undefined && !isRead)
        return "its path needs an id that no step of the plan creates, so it would change existing data";
      if (source === undefined) continue;
      variables.set(before, source.variable);
      sources.push(source);
    }
    const values = isRead ? null : this.#valuesFor(operation, keys, sources);
    const writer = new StepWriter(operation, values);
    const step = writer.stepOf(this.#origin, variables);
    if (values?.foreign.length)
      return `${values.foreign[0]} may refer to existing data, which the plan must not change`;
    // An operation that documents both 200 and 201 usually changes the object if it exists.
    const alwaysCreates = operation.statuses.includes(201) && !operation.statuses.includes(200) && !values?.hasCode;
    if (method === "post" && !values!.hasRandom && sources.length === 0 && !alwaysCreates)
      return "it sends no field that the plan could make unique, so it may change or return an existing object";
    if (method === "post" && writer.isBodyEmptied && sources.length === 0)
      return "the description does not say which fields its body needs";
    if (method === "post" && this.#collections.isDeletedElsewhere(operation))
      return "the plan could not delete what it creates, because the API deletes such objects under another path";
    return { operation, step, writer, credentials: writer.credentials(), sources };
  }

  /** The ids that the values refer to are added to `sources`. */
  #valuesFor(operation: Operation, keys: readonly string[], sources: Source[]): WriteValues {
    const subjectIn = ({ path }: Operation): string => subjectOf("", collectionOf(path));
    const variableOf = (subject: string, key: string, mustBeText: boolean): string | undefined => {
      const inPath = [...this.#creations].findLast(
        ([shape, each]) => shapeOf(operation).startsWith(`${shape}/{}`) && subjectIn(each.operation) === subject,
      );
      const shape = inPath?.[0] ?? this.#collections.onlyShapeOf(subject);
      // A text such as `email` is no reference to a collection that numbers its objects.
      const { properties } = flattened(this.#creations.get(shape ?? "")?.operation.result);
      if (mustBeText && flattened(mapOrEmpty(properties)[key])["type"] === "integer") return undefined;
      const source = shape === undefined ? undefined : this.#madeIn(shape, key);
      if (source !== undefined) sources.push(source);
      return source?.variable;
    };
    // The last source of a change is its own object, and the first capture of that says which member the path holds.
    const [, variable, capture] = (operation.method !== "post" && sources.at(-1)?.captures[0]) || [];
    const member = /[\w-]+(?=\W*$)/.exec(String(capture?.["json"] ?? keys[0]))?.[0];
    const address = variable === undefined ? null : { member, variable };
    return new WriteValues({
      keys,
      address,
      subject: subjectIn(operation),
      subjects: this.#collections.subjects,
      variableOf,
    });
  }

  /** A target may answer a POST with an object that it had, so the status and the list must agree that it is new. */
  #madeIn(shape: string, key: string): Source | undefined {
    const creation = this.#creations.get(shape);
    const capture = creation && this.#collections.captureOf(creation.operation, key);
    if (!creation || !capture) return undefined;
    return this.#sources.getOrInsertComputed(JSON.stringify([shape, capture]), () => {
      const variable = this.#variables.take(key, collectionOf(creation.operation.path));
      const status = this.#variables.take(`${variable} status`);
      const condition = `${variable} and ${status} ${creation.operation.statuses.includes(201) ? "== 201" : "in [200, 201]"}`;
      const captures: Source["captures"] = [
        [creation, variable, commented(capture, "This step makes it.")],
        [creation, status, commented({ from: "status" }, "This shows whether it was made.")],
      ];
      const listed = this.#listedIn(shape, key);
      if (listed === undefined) return { variable, condition, captures };
      const before = this.#variables.take(`${variable} before`);
      const all = commented({ json: listed.json.replace("[0]", "[*]") }, "These are not the plan's own.");
      return {
        variable,
        condition: `${condition} and not (${variable} in ${before})`,
        captures: [...captures, [listed.list, before, all]],
      };
    });
  }

  #firstIn(shape: string, key: string): Source | undefined {
    const { list, json } = this.#listedIn(shape, key) ?? {};
    if (list === undefined) return undefined;
    return this.#sources.getOrInsertComputed(`${shape} ${json}`, () => {
      const variable = this.#variables.take(key, collectionOf(list.operation.path));
      const capture = commented({ json }, "This is the first of the list.");
      return { variable, condition: `${variable} != null`, captures: [[list, variable, capture]] };
    });
  }

  #listedIn(shape: string, key: string): { list: Step; json: string } | undefined {
    const list = this.#lists.get(shape);
    const path = list && idPathIn(list.operation.result, key, collectionOf(list.operation.path), true);
    return list && path ? { list, json: jsonPathOf(path) } : undefined;
  }

  /** Returns the credentials that most steps have, and gives the other steps their own. */
  takeDefaults(): Values {
    const groups = [...Map.groupBy(this.steps, ({ credentials }) => JSON.stringify(credentials)).values()];
    const [usual, ...others] = groups.sort((a, b) => b.length - a.length);
    const defaults = usual![0]!.credentials;
    for (const { step, credentials } of others.flat()) {
      if (Object.keys(defaults).length > 0) step["defaults"] = false;
      for (const [key, value] of Object.entries(credentials))
        step[key] = { ...mapOrEmpty(step[key]), ...mapOrEmpty(value) };
    }
    return defaults;
  }

  /** Returns the keys of `env` without which their steps are skipped. There are none if that would skip every step. */
  awaitedKeys(): Set<string> {
    const keys = new Set(this.steps.flatMap(({ writer }) => [...writer.idKeys]));
    const hasFreeStep = this.steps.some(
      ({ writer, sources }) => sources.length === 0 && keys.isDisjointFrom(writer.env),
    );
    return hasFreeStep ? keys : new Set();
  }

  /** Puts each run of steps that need the same ids under one condition, and numbers the names that repeat. */
  guarded(): Values[] {
    const flow: Values[] = [];
    const counts = new Map<unknown, number>();
    const awaited = this.awaitedKeys();
    for (const { step, sources, writer } of this.steps) {
      const count = (counts.get(step["name"]) ?? 0) + 1;
      counts.set(step["name"], count);
      if (count > 1) step["name"] += ` (${count})`;
      const given = [...writer.env.keys()].filter((key) => awaited.has(key)).map((key) => `env.${key} != ''`);
      const condition = [...given, ...new Set(sources.map((source) => source.condition))].join(" and ");
      if (condition === "") flow.push(step);
      else if (flow.at(-1)?.["if"] === condition) (flow.at(-1)!["flow"] as Values[]).push(step);
      else flow.push({ if: condition, flow: [step] });
    }
    return flow;
  }
}
