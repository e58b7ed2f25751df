// The variables of an iteration: the built-in ones, the fields of its data rows, and the values captured so far.

import { randomInt, randomUUID } from "node:crypto";
import { BUILTINS, type Builtin } from "../../plan/syntax/template.ts";
import type { DataTable, Plan, Scenario } from "../../plan/types.ts";

/** The per-iteration values that templates read. */
export interface Variables {
  /** The number of the iteration, which is unique within its scenario across the whole swarm. */
  readonly k: number;
  /** This number selects the row of every data table. It equals `k`, except in executors whose `k` has gaps. */
  readonly row: number;
  /** The number of the VU that runs the iteration. */
  readonly vu: number;
  readonly run: string;
  /**
   * The captured values, indexed by `Scope.captureIndex`. A value is null before its capture and after a failed one.
   */
  readonly captures: (string | null)[];
}

/** Reads one variable. Returns null if the variable is a capture that has no value. */
export type Reader = (variables: Variables) => string | null;

export type Readers = Pick<Scope, "reader">;

const READERS: Readonly<Record<Builtin, Reader>> = {
  iterationInTest: ({ k }) => String(k),
  vu: ({ vu }) => String(vu),
  run: ({ run }) => run,
  uuid: () => randomUUID(),
  randomInt: () => String(randomInt(0, 2 ** 31)),
};

/** The variables that the templates of one scenario may use. Captures shadow data fields, which shadow built-ins. */
export class Scope {
  readonly #plan: Plan;
  readonly #captures = new Map<string, number>();

  constructor(plan: Plan, scenario: Scenario) {
    this.#plan = plan;
    for (const step of scenario.flow) {
      for (const capture of step.kind === "request" ? step.captures : []) {
        if (!this.#captures.has(capture.variable)) this.#captures.set(capture.variable, this.#captures.size);
      }
    }
  }

  get captureCount(): number {
    return this.#captures.size;
  }

  /** Returns the index of a captured variable in `Variables.captures`. */
  captureIndex(variable: string): number {
    return this.#captures.get(variable)!;
  }

  /** Returns the function that reads a variable, or null if no such variable exists. */
  reader(variable: string): Reader | null {
    const captured = this.#captures.get(variable);
    if (captured !== undefined) return ({ captures }) => captures[captured] ?? null;
    for (const table of Object.values(this.#plan.data)) {
      const column = table.fields.indexOf(variable);
      if (column >= 0 && table.rows.length > 0) return fieldReader(table, column);
    }
    return Object.hasOwn(BUILTINS, variable) ? READERS[variable as Builtin] : null;
  }
}

/** Rows are selected by iteration number, so the swarm as a whole reads the table in order. */
function fieldReader(table: DataTable, column: number): Reader {
  return ({ row }) => table.rows[row % table.rows.length]?.[column] ?? null;
}
