// Finds the collections of a description, and the operations that are shown to create something in one.

import { mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { jsonPathOf } from "../../plan/syntax/json-path.ts";
import { collectionOf, subjectOf } from "./names.ts";
import type { Operation } from "./operations.ts";
import type { Values } from "./recorded.ts";
import { flattened, idPathIn } from "./schemas.ts";

/** Paths of one server that differ only in the names of their parameters have the same shape. */
export function shapeOf({ server, path: whole }: Operation, path = whole): string {
  return `${server.origin}${server.basePath}${path.replace(/\{[^{}]*\}/g, "{}").replace(/(?:\/|\.json)$/, "")}`;
}

export function parametersIn(path: string): { name: string; before: string }[] {
  return Array.from(path.matchAll(/\{([^{}]*)\}/g), ({ 1: name, index }) => ({
    name: name!,
    before: path.slice(0, index),
  }));
}

export class Collections {
  /** The shapes of the collections by what they hold, such as `pet` for `/pets`. */
  readonly subjects = new Map<string, Set<string>>();
  readonly #byShape: Map<string, Operation[]>;
  /** The names of the collections whose objects have a DELETE that needs no parent. */
  readonly #deletable = new Set<string>();

  constructor(operations: readonly Operation[]) {
    this.#byShape = Map.groupBy(operations, (operation) => shapeOf(operation));
    for (const each of operations) {
      const paths = parametersIn(each.path).map(({ before }) => before);
      if (each.method === "delete" && /^[^{]*(?:\/\{\})+$/.test(shapeOf(each)))
        this.#deletable.add(collectionOf(each.path));
      for (const path of this.#listsIds(each) ? [...paths, each.path] : paths)
        this.subjects.getOrInsert(subjectOf("", collectionOf(path)), new Set()).add(shapeOf(each, path));
    }
    this.subjects.delete("");
  }

  /** Two collections of one name may count their ids apart, so a name refers to a collection only if it is the only one. */
  onlyShapeOf(subject: string): string | undefined {
    const all = [...(this.subjects.get(subject) ?? [])];
    const shapes = all.length === 1 ? all : all.filter((shape) => !shape.includes("{"));
    return shapes.length === 1 ? shapes[0] : undefined;
  }

  /** Returns the names by which the API addresses what the operation creates, or none if it is no creation. */
  keysOf(operation: Operation): string[] {
    const { method, statuses } = operation;
    // The id that comes with 202 is usually that of a job.
    const isDone = statuses.length === 0 || statuses.includes(200) || statuses.includes(201);
    if (method !== "post" || !isDone || shapeOf(operation).endsWith("}")) return [];
    const keys = this.#onItemsOf(operation).map(({ path }) => parametersIn(path).at(-1)!.name);
    if (keys.length === 0 && this.#byShape.get(shapeOf(operation))!.some((each) => this.#listsIds(each)))
      keys.push("id");
    return keys.some((key) => this.captureOf(operation, key) !== null) ? keys : [];
  }

  /** An object with a path of its own, such as `/repos/{id}` for `POST /orgs/{org}/repos`, may outlast or block its parent's DELETE. */
  isDeletedElsewhere(post: Operation): boolean {
    return this.#onItemsOf(post).length === 0 && this.#deletable.has(collectionOf(post.path));
  }

  /** Returns the capture that gets `key` of the new object from the response to a POST, or null. */
  captureOf(post: Operation, key: string): Values | null {
    const collection = collectionOf(post.path);
    const path = idPathIn(post.result, key, collection, false);
    if (path === null) return post.hasLocation ? { header: "location", regex: `\\b${collection}/([^/?#%]+)/?$` } : null;
    // In `/members/{userId}`, the `id` of a new member would address another user.
    const subject = subjectOf(key, collection);
    const isNamed =
      subject === subjectOf(String(path.at(-1)), collection) || subjectOf("", collection).endsWith(subject);
    return isNamed && this.#returnsItem(post, key) ? { json: jsonPathOf(path) } : null;
  }

  /** A POST may return the parent or a job instead, which has other members than the object that a GET returns. */
  #returnsItem(post: Operation, key: string): boolean {
    const membersOf = (result: unknown): Set<string> => {
      const path = idPathIn(result, key, collectionOf(post.path), false);
      const inside = (schema: unknown): Values => mapOrEmpty(flattened(schema)["properties"]);
      const holder = path?.slice(0, -1).reduce((schema, name) => inside(schema)[name], result);
      return new Set(Object.keys(inside(holder)).filter((name) => name !== path!.at(-1)));
    };
    const made = membersOf(post.result);
    const read = membersOf(this.#onItemsOf(post).find(({ method }) => method === "get")?.result);
    return 2 * made.intersection(read).size >= Math.min(made.size, read.size);
  }

  #onItemsOf(operation: Operation): Operation[] {
    return this.#byShape.get(`${shapeOf(operation)}/{}`) ?? [];
  }

  #listsIds({ method, path, result }: Operation): boolean {
    return method === "get" && idPathIn(result, "id", collectionOf(path), true) !== null;
  }
}
