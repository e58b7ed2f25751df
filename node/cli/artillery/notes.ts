// What of a script has no counterpart in a plan, and what the plan needs beside it.

/** What all places of a script note together. */
interface Book {
  /** By message: where. */
  readonly places: Map<string, string[]>;
  readonly environment: Set<string>;
  /** Columns of whole numbers, by name: from the first to the last. */
  readonly ranges: Map<string, readonly [number, number]>;
}

/** Places that are named beside a message; there may be one for each request. */
const MAX_PLACES = 3;

export class Notes {
  readonly #at: string;
  readonly #book: Book;

  constructor(at = "", book: Book = { places: new Map(), environment: new Set(), ranges: new Map() }) {
    this.#at = at;
    this.#book = book;
  }

  /** For what stands below this place. */
  below(key: string | number): Notes {
    const step = typeof key === "number" ? `[${key}]` : this.#at === "" ? key : `.${key}`;
    return new Notes(`${this.#at}${step}`, this.#book);
  }

  add(message: string): void {
    const places = this.#book.places.get(message) ?? [];
    if (!places.includes(this.#at)) places.push(this.#at);
    this.#book.places.set(message, places);
  }

  /** A variable of the environment. */
  needs(variable: string): void {
    this.#book.environment.add(variable);
  }

  /** Name of a column with these numbers. */
  range(first: number, last: number): string {
    const name = `from${first}to${last}`.replaceAll("-", "minus");
    this.#book.ranges.set(name, [first, last]);
    return name;
  }

  ranges(): ReadonlyMap<string, readonly [number, number]> {
    return this.#book.ranges;
  }

  /** `where: what`, in the order in which it was noted. */
  all(): string[] {
    const { places, environment } = this.#book;
    const lines = Array.from(places, ([message, all]) => {
      const more = all.length > MAX_PLACES ? ` and ${all.length - MAX_PLACES} more` : "";
      return `${all.slice(0, MAX_PLACES).join(", ")}${more}: ${message}`;
    });
    const names = Array.from(environment, (name) => `$${name}`).join(" ");
    return names === ""
      ? lines
      : [...lines, `the environment has to be put in: envsubst '${names}' < PLAN | loadswarm run -`];
  }
}
