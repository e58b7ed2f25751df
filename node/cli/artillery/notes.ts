// Collects the conversion notes: which parts of an Artillery script have no equivalent, and what else the plan needs.

/** All `Notes` objects of one conversion share this state. */
interface NoteStore {
  /** Maps each message to the places in the script that it applies to. */
  readonly places: Map<string, string[]>;
  readonly environment: Set<string>;
  /** Maps the name of each generated integer column to its first and last value. */
  readonly ranges: Map<string, readonly [number, number]>;
}

/** A note lists at most this many places, because the same message may apply to every request. */
const MAX_PLACES = 3;

export class Notes {
  readonly #at: string;
  readonly #store: NoteStore;

  constructor(at = "", store: NoteStore = { places: new Map(), environment: new Set(), ranges: new Map() }) {
    this.#at = at;
    this.#store = store;
  }

  /** Returns the notes for a child key or index of this place in the script. */
  below(key: string | number): Notes {
    const step = typeof key === "number" ? `[${key}]` : this.#at === "" ? key : `.${key}`;
    return new Notes(`${this.#at}${step}`, this.#store);
  }

  add(message: string): void {
    const places = this.#store.places.get(message) ?? [];
    if (!places.includes(this.#at)) places.push(this.#at);
    this.#store.places.set(message, places);
  }

  /** Records that the plan needs an environment variable. */
  needs(variable: string): void {
    this.#store.environment.add(variable);
  }

  /** Registers a data column with the integers from `first` to `last` and returns its name. */
  range(first: number, last: number): string {
    const name = `from${first}to${last}`.replaceAll("-", "minus");
    this.#store.ranges.set(name, [first, last]);
    return name;
  }

  ranges(): ReadonlyMap<string, readonly [number, number]> {
    return this.#store.ranges;
  }

  /** Returns the notes as `place: message` lines, in the order in which they were added. */
  all(): string[] {
    const { places, environment } = this.#store;
    const lines = Array.from(places, ([message, all]) => {
      const more = all.length > MAX_PLACES ? ` and ${all.length - MAX_PLACES} more` : "";
      return `${all.slice(0, MAX_PLACES).join(", ")}${more}: ${message}`;
    });
    const names = Array.from(environment, (name) => `$${name}`).join(" ");
    return names === ""
      ? lines
      : [
          ...lines,
          `substitute the environment variables before running the plan: envsubst '${names}' < PLAN | loadswarm run -`,
        ];
  }
}
