// Tracks the variables of one Artillery flow, and what each of them is called in the plan.

import { BUILTINS, TIMESTAMP, takeName, variableName } from "../../../plan/syntax/template.ts";
import type { Values } from "./values.ts";

/** How the plan computes a value. */
export interface Value {
  readonly expression: string;
  /** A plain value is a number or has only characters that no place escapes. Any value may also be a list or a map. */
  readonly kind: "text" | "plain" | "any";
  /** The expression that gives the value with its type, if `expression` gives only its text. */
  readonly typed?: string;
  /** The value may be absent, for which Artillery writes "undefined". */
  readonly isOptional?: boolean;
  /** The value may also be null, for which Artillery writes "null". */
  readonly isNullable?: boolean;
}

/** A variable that gets its value at the start of a flow, and only if the flow uses it. */
export interface Deferred {
  /** Returns the value for `set`. If `isSampled` is set, it is the list from which each user draws one. */
  valueOf(): unknown;
  readonly isSampled: boolean;
  readonly kind: Value["kind"];
}

/** These names mean something else in a plan's expressions. */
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

  /** Returns the scope of a flow that runs after this one and sees its variables. Deferred ones are drawn anew. */
  inherited(): Scope {
    return new Scope(this.#values, this.#deferred, this.#taken);
  }

  /** These steps give the deferred variables their values. They are complete once the whole flow is converted. */
  get prologue(): Values[] {
    return [this.#first, this.#second].filter((set) => Object.keys(set).length > 0).map((set) => ({ set }));
  }

  /** Returns an unused name of the plan. */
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
   * Announces that the flow captures a variable. A plan may not overwrite a column, and would keep an overwritten
   * variable of setup for the next user, so the flow works on a copy of those.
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

  /** Returns the plan's name for a declared variable that the current step captures, or with `isSkippable` may capture. */
  capture(name: string, { isSoft = false, isSkippable = false }): string {
    const expression = this.#own.get(name)!;
    const wasOptional = this.#values.get(name)?.isOptional ?? !this.#values.has(name);
    this.#values.set(name, { expression, kind: "any", isOptional: isSoft || (isSkippable && wasOptional) });
    return expression;
  }

  /** Converts the steps of a loop, which alone see its variables. */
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
