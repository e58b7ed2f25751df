// Finds the lists and counters of a processor's modules that its users use up. Each load thread has its own copy of them.

import { types } from "node:util";

/** Of an object, only this many members are compared, down to this depth. More would take CPU time from the users. */
const [MAX_MEMBERS, MAX_DEPTH] = [50, 2];
/** A number from here on is a time, such as the end of a token's life, and no counter. */
const MAX_COUNTER = 1e9;

export class OwnState {
  readonly #getters = new Map<string, () => unknown>();
  /** The lists and counters of each variable at the previous look. A list may be filled only by the first user. */
  readonly #previous = new Map<string, Map<string, number>>();
  readonly #unnamed: string[] = [];

  /** The compiled modules call this with their top-level variables. */
  readonly watch = (file: string, getters: Readonly<Record<string, () => unknown>>): void => {
    for (const [name, get] of Object.entries(getters)) this.#getters.set(`${name} (${file})`, get);
  };

  /** Compares the variables with the previous look. One that has been used is not watched any longer. */
  look(): void {
    for (const [name, get] of this.#getters) {
      const [before, now] = [this.#previous.get(name), [...amountsOf(get())]];
      this.#previous.set(name, new Map(now.map(({ path, amount }) => [path, amount])));
      const isUsed = now.some(({ path, amount, isCounter }) => {
        const earlier = before?.get(path) ?? amount;
        return isCounter ? amount !== earlier : amount < earlier;
      });
      if (!isUsed) continue;
      this.#unnamed.push(name);
      this.#getters.delete(name);
    }
  }

  /** Returns a warning about the variables that the looks have found in use, and that no earlier call has named. */
  warning(): string | null {
    const used = this.#unnamed.splice(0);
    if (used.length === 0) return null;
    return (
      `Each load thread has its own ${used.join(", ")}, which the users use up or count in. Users in different ` +
      "threads may get the same values. Put the data into a payload with `order: sequence`, which the swarm divides."
    );
  }
}

/** Yields the length of each list and the number of each counter in a value. It runs no code of the test. */
function* amountsOf(
  value: unknown,
  path = "",
  depth = 0,
): Generator<{ path: string; amount: number; isCounter?: true }> {
  if (typeof value === "number" && Number.isInteger(value) && value < MAX_COUNTER)
    yield { path, amount: value, isCounter: true };
  if (typeof value !== "object" || value === null || types.isProxy(value) || ArrayBuffer.isView(value)) return;
  if (Array.isArray(value)) yield { path, amount: value.length };
  else if (types.isSet(value) || types.isMap(value)) yield { path, amount: value.size };
  // An object of a class may be a library's client, which counts its own work.
  else if (depth < MAX_DEPTH && Object.getPrototypeOf(value) === Object.prototype)
    for (const key of Object.keys(value).slice(0, MAX_MEMBERS))
      yield* amountsOf(Object.getOwnPropertyDescriptor(value, key)!.value, `${path}.${key}`, depth + 1);
}
