// Gives steps without a name a unique default name that shows no credentials, and finds the step that a threshold names.

import type { Mask } from "../credentials/mask.ts";

/** Hands out unique names by appending ` #2`, ` #3` and so on to a name that is taken. */
class Numbering {
  readonly #taken: Set<string>;
  /**
   * The next number to try for each wanted name. Without it, naming would take quadratic time if YAML aliases repeat a
   * flow in many scenarios. The number of requests has not been checked at this point.
   */
  readonly #nextNumbers = new Map<string, number>();

  constructor(taken: Iterable<string>) {
    this.#taken = new Set(taken);
  }

  take(wanted: string): string {
    let name = wanted;
    let number = this.#nextNumbers.get(wanted) ?? 2;
    for (; this.#taken.has(name); number++) name = `${wanted} #${number}`;
    this.#nextNumbers.set(wanted, number);
    this.#taken.add(name);
    return name;
  }
}

/** The default names of a plan's steps. A threshold may name a step with or without its credentials masked. */
export class StepNames {
  /** Masks the plan's own credentials. */
  readonly #mask: Mask;
  readonly #masked: Numbering;
  readonly #unmasked: Numbering;
  /** Maps the unmasked form of each default name to the masked name that results use. */
  readonly #names = new Map<string, string>();
  /** Maps each default name to its masked and unmasked forms, without a suffix such as ` #2`. */
  readonly #stems = new Map<string, readonly string[]>();

  /** `explicit` holds the names that the user gave to steps. Default names never collide with them. */
  constructor(explicit: ReadonlySet<string>, mask: Mask) {
    this.#mask = mask;
    this.#masked = new Numbering(explicit);
    this.#unmasked = new Numbering(explicit);
  }

  /** Reserves and returns the default name of the next step. */
  generate(unmasked: string, shown = unmasked): string {
    const masked = this.#mask(shown);
    const name = this.#masked.take(masked);
    this.#names.set(this.#unmasked.take(unmasked), name);
    this.#stems.set(name, [masked, unmasked]);
    return name;
  }

  /** Returns the name of a step that the user has named. */
  given(written: string): string {
    const masked = this.#mask(written);
    return masked === written ? written : this.#names.getOrInsertComputed(written, () => this.#masked.take(masked));
  }

  /** Masks the names of a step's checks, and numbers those that would become one. */
  ofChecks<Check extends { readonly name: string }>(checks: readonly Check[]): Check[] {
    const numbering = new Numbering(checks.map(({ name }) => name));
    return checks.map((check) => {
      const masked = this.#mask(check.name);
      return masked === check.name ? check : { ...check, name: numbering.take(masked) };
    });
  }

  /** Returns the name under which results list the step that a threshold calls `written`. */
  resolve(written: string): string {
    return this.#names.get(written) ?? written;
  }

  /** Returns true for a default name that differs from its unmasked form. */
  isMasked(name: string): boolean {
    return this.#stems.has(name) && this.#names.get(name) !== name;
  }

  /** Returns the names in `steps` that equal `written` apart from a suffix such as ` #2`. */
  sharing(written: string, steps: readonly string[]): string[] {
    return steps.filter((step) => this.#stems.get(step)?.includes(written));
  }
}
