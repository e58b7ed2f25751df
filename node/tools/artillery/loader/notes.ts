// Collects the warnings and refusals of a conversion, each with its place in the Artillery file.

import type { Path } from "../../../plan/syntax/diagnostics.ts";

export interface Note {
  readonly path: Path;
  readonly message: string;
  /** True if no plan can be made, because it would send different requests than the file does. */
  readonly isRefusal: boolean;
  /** True if a plan cannot express the feature. `convert` then prints the note. Other commands run the file as a script. */
  readonly needsScript?: boolean;
  /** True if this error blocks a run but not `loadswarm convert`, which writes the plan without the feature. */
  readonly isOfRun?: boolean;
}

/** A path to a value in the Artillery file. All `Place` objects of one conversion add to the same list of notes. */
export class Place {
  readonly path: Path;
  readonly notes: Note[];
  /** Maps each object in the plan to the path in the Artillery file that the object was converted from. */
  readonly #origins: WeakMap<object, Path>;

  constructor(path: Path = [], notes: Note[] = [], origins = new WeakMap<object, Path>()) {
    this.path = path;
    this.notes = notes;
    this.#origins = origins;
  }

  below(...keys: Path): Place {
    return new Place([...this.path, ...keys], this.notes, this.#origins);
  }

  /** Returns the `Place` of item `index`, or `this` if `list` is a single value and not an array. */
  itemOf(list: unknown, index: number): Place {
    return Array.isArray(list) ? this.below(index) : this;
  }

  note(message: string): void {
    this.notes.push({ path: this.path, message, isRefusal: false });
  }

  refuse(message: string): void {
    this.notes.push({ path: this.path, message, isRefusal: true });
  }

  noteForPlan(message: string): void {
    this.notes.push({ path: this.path, message, isRefusal: false, needsScript: true });
  }

  refuseForPlan(message: string): void {
    this.notes.push({ path: this.path, message, isRefusal: true, needsScript: true });
  }

  refuseRun(message: string): void {
    this.notes.push({ path: this.path, message, isRefusal: true, isOfRun: true });
  }

  refuseCall(): void {
    this.refuse("calls a function of a processor, but config.processor is missing");
  }

  /** Warns about each key of `map` that is not in `known`. */
  noteOthers(map: object, known: readonly string[]): void {
    for (const key of Object.keys(map))
      if (!known.includes(key)) this.below(key).note("has no effect; check its spelling and its place, or remove it");
  }

  /** Records that `part` of the plan was converted from this place, so that plan errors can point to the line. */
  gives<T extends object>(part: T): T {
    this.#origins.set(part, this.path);
    return part;
  }

  originOf(part: object): Path | undefined {
    return this.#origins.get(part);
  }
}
