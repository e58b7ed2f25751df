// Tracks the variables of one Artillery flow, and the name that each variable has in the plan.

import { BUILTINS, TIMESTAMP, takeName, variableName } from "../../../plan/syntax/template.ts";
import type { Values } from "../plan/values.ts";

/** An Artillery variable, translated to an expression in the plan's syntax. */
export interface Value {
  readonly expression: string;
  /** A "plain" value never needs escaping. A "text" value may need it. An "any" value may also be a list or a map. */
  readonly kind: "text" | "plain" | "any";
  /** An expression for the value in its real type, such as a number. Set if `expression` gives only a string. */
  readonly typed?: string;
  /** True if the value may be missing. Artillery then inserts the text "undefined". */
  readonly isOptional?: boolean;
  /** True if the value may be null. Artillery then inserts the text "null". */
  readonly isNullable?: boolean;
}

/** A variable that a `set` step initializes at the start of a flow. The step is added only if the variable is used. */
export interface Deferred {
  /** Returns the value for the `set` step. If `isSampled`, it is a list from which each user picks at random. */
  valueOf(): unknown;
  readonly isSampled: boolean;
  readonly kind: Value["kind"];
}

/** Variables may not have these names, because they are keywords or built-ins in a plan's expressions. */
export const RESERVED: readonly string[] = [
  ...Object.keys(BUILTINS),
  TIMESTAMP,
  ..."env secret true false null and or not in".split(" "),
];

export class Scope {
  readonly #taken: Set<string>;
  readonly #deferred: ReadonlyMap<string, Deferred>;
  readonly #values: Map<string, Value>;
  /** Maps each variable that this flow captures to its name in the plan. */
  readonly #own = new Map<string, string>();
  readonly #first: Values = {};
  readonly #second: Values = {};

  constructor(values: ReadonlyMap<string, Value>, deferred: ReadonlyMap<string, Deferred>, taken: Iterable<string>) {
    this.#values = new Map([...values].filter(([name]) => !deferred.has(name)));
    this.#deferred = deferred;
    this.#taken = new Set(taken);
  }

  /** Returns a scope for a later flow that sees this flow's variables. Each `Deferred` variable is set again there. */
  inherited(): Scope {
    return new Scope(this.#values, this.#deferred, this.#taken);
  }

  /** The `set` steps that initialize the `Deferred` variables in use. Read this only after the whole flow is converted. */
  get prologue(): Values[] {
    return [this.#first, this.#second].filter((set) => Object.keys(set).length > 0).map((set) => ({ set }));
  }

  /** Reserves and returns an unused variable name for the plan, based on `wanted`. */
  fresh(wanted: string): string {
    return takeName(variableName(wanted) || "value", this.#taken);
  }

  get(name: string): Value | null {
    const deferred = this.#values.has(name) ? undefined : this.#deferred.get(name);
    if (deferred !== undefined) {
      const expression = this.fresh(name === "$uuid" ? "userUuid" : name);
      const list = deferred.isSampled ? this.fresh(`${name}_choices`) : null;
      this.#first[list ?? expression] = deferred.valueOf();
      if (list !== null) this.#second[expression] = `{{ randomChoice(${list}) }}`;
      this.#values.set(name, { expression, kind: deferred.kind });
    }
    return this.#values.get(name) ?? null;
  }

  /**
   * Declares that the flow captures `name`. If `name` is a data column or comes from setup, the flow works on a copy. A
   * plan cannot overwrite a column, and an overwritten setup variable would leak to the next user.
   */
  declare(name: string): void {
    if (this.#own.has(name)) return;
    const outer = this.get(name);
    const isSetHere = outer !== null && this.#deferred.has(name);
    const expression = isSetHere ? outer.expression : this.fresh(name);
    this.#own.set(name, expression);
    if (outer === null) return;
    if (!isSetHere) this.#first[expression] = `{{ ${outer.typed ?? outer.expression} }}`;
    this.#values.set(name, { expression, kind: "any", isOptional: outer.isOptional ?? false });
  }

  /** Records that the current step captures the declared variable `name`, and returns its name in the plan. */
  capture(name: string, { isSoft = false, isSkippable = false }): string {
    const expression = this.#own.get(name)!;
    const wasOptional = this.#values.get(name)?.isOptional ?? !this.#values.has(name);
    this.#values.set(name, { expression, kind: "any", isOptional: isSoft || (isSkippable && wasOptional) });
    return expression;
  }

  /** Calls `convert` with a loop's variables in scope, and then restores the outer ones. */
  within<T>(values: ReadonlyMap<string, Value>, convert: () => T): T {
    const outer = Array.from(values.keys(), (name) => [name, this.#values.get(name)] as const);
    for (const [name, value] of values) this.#values.set(name, value);
    const result = convert();
    for (const [name, value] of outer) {
      if (value === undefined) this.#values.delete(name);
      else this.#values.set(name, value);
    }
    return result;
  }
}
