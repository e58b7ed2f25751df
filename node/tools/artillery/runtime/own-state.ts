// Finds the lists and counters of a processor's modules that its users use up. Each load thread has its own copy of them.

import { types } from "node:util";

/** Of an object, only this many members are compared, down to this depth. More would take CPU time from the users. */
const [MAX_MEMBERS, MAX_DEPTH] = [50, 2];
/** A number from here on is a time, such as the end of a token's life, and no counter. */
const MAX_COUNTER = 1e9;

export class OwnState {
  readonly #getters = new Map<string, () => unknown>();
  /** What was left of each variable before the first user. A variable leaves this map when it has been named. */
  #before: Map<string, Map<string, number>> | null = null;

  /** The compiled modules call this with their top-level variables. */
  readonly watch = (file: string, getters: Readonly<Record<string, () => unknown>>): void => {
    for (const [name, get] of Object.entries(getters)) this.#getters.set(`${name} (${file})`, get);
  };

  begin(): void {
    this.#before ??= new Map(this.#getters.entries().map(([name, get]) => [name, new Map(restsOf(get()))]));
  }

  /** Returns a warning about the variables that have been used since `begin`, and that no earlier call has named. */
  warning(): string | null {
    const used = [...(this.#before ?? [])]
      .filter(([name, rests]) => restsOf(this.#getters.get(name)!()).some(([path, rest]) => rest < rests.get(path)!))
      .map(([name]) => name);
    for (const name of used) this.#before!.delete(name);
    if (used.length === 0) return null;
    return (
      `Each load thread has its own ${used.join(", ")}, which the users use up or count in. Users in different ` +
      "threads may get the same values. Put the data into a payload with `order: sequence`, which the swarm divides."
    );
  }
}

/** Yields a number that falls with use for each list and counter in a value. It runs no code of the test. */
function* restsOf(value: unknown, path = "", depth = 0): Generator<[path: string, rest: number]> {
  if (typeof value === "number" && Number.isInteger(value) && value < MAX_COUNTER) yield [path, -value];
  if (typeof value !== "object" || value === null || types.isProxy(value) || ArrayBuffer.isView(value)) return;
  if (Array.isArray(value)) yield [path, value.length];
  else if (types.isSet(value) || types.isMap(value)) yield [path, value.size];
  // An object of a class may be a library's client, which counts its own work.
  else if (depth < MAX_DEPTH && Object.getPrototypeOf(value) === Object.prototype)
    for (const key of Object.keys(value).slice(0, MAX_MEMBERS))
      yield* restsOf(Object.getOwnPropertyDescriptor(value, key)!.value, `${path}.${key}`, depth + 1);
}
