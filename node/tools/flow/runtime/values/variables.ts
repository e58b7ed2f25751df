// The variables of an iteration: the built-in ones, the fields of its data rows, and the values that steps have defined.

import { randomInt, randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import type { RowSource } from "../../../../common/actor.ts";
import { LoadswarmError } from "../../../../common/errors.ts";
import { rowSourceOf } from "../../../../engine/data/row-source.ts";
import type { Table } from "../../../../engine/data/tables.ts";
import { NO_INPUTS, type RunInputs } from "../../../../engine/resources.ts";
import { connectsWith, logsInWith, repeatsClientIds } from "../../../../plan/schedule/identities.ts";
import { vuIdsOf } from "../../../../plan/schedule/vu-ids.ts";
import { stepsIn } from "../../../../plan/steps.ts";
import type { Reference } from "../../../../plan/syntax/expression.ts";
import type { Builtin, TIMESTAMP } from "../../../../plan/syntax/template.ts";
import type { DataTable, Plan, Scenario, Step } from "../../../../plan/types.ts";
import { parseJson } from "./values.ts";

const require = createRequire(import.meta.url);

/** The per-iteration values that templates read. */
export interface Variables {
  /** The number of the iteration, which is unique within its scenario across the whole swarm. */
  readonly k: number;
  /** Selects the row of a data table. It equals `k`, except in executors that skip some iteration numbers. */
  readonly row: number;
  /** The number of the VU that runs the iteration. */
  readonly vu: number;
  readonly run: string;
  /** The values of the variables, at the indexes that `Scope` assigns. A variable without a value is null. */
  readonly slots: unknown[];
  /** Returns the iteration's row of a table, or -1 if a unique table has none left. */
  rowOf(table: Table, name: string): number;
  /** Notes a row that is read, for the examples of failures. */
  useRow(source: RowSource, row: number): void;
}

/** Dummy variables for evaluating a constant template. */
export const NO_VARIABLES: Variables = { k: 0, row: 0, vu: 0, run: "", slots: [], rowOf: () => -1, useRow() {} };

/** Reads a variable or evaluates an expression. Returns undefined if there is no value. */
export type Reader = (variables: Variables) => unknown;

const READERS: Readonly<Record<Builtin | typeof TIMESTAMP, Reader>> = {
  iterationInTest: ({ k }) => k,
  vu: ({ vu }) => vu,
  run: ({ run }) => run,
  uuid: () => randomUUID(),
  randomInt: () => randomInt(0, 2 ** 31),
  timestamp: () => Date.now(),
};

/**
 * The variables that one scenario's templates may use. A step's variable shadows a data field, which shadows a
 * built-in. Each variable gets an index in `Variables.slots`, starting with those of setup and then of vuSetup.
 */
export class Scope {
  /** The first `lastingCount` slots keep their values from one iteration of a VU to the next. */
  readonly lastingCount: number;
  readonly #plan: Plan;
  readonly #scenario: Scenario;
  readonly #inputs: RunInputs;
  readonly #named = new Map<string, number>();
  /** Maps each table's name to the slot that holds the iteration's row number in that table. */
  readonly #rows = new Map<string, number>();
  readonly #sources = new Map<string, RowSource>();
  #tables: Readonly<Record<string, Table>> | null = null;
  #slotCount = 0;

  constructor(plan: Plan, scenario: Scenario, inputs = NO_INPUTS) {
    this.#plan = plan;
    this.#scenario = scenario;
    this.#inputs = inputs;
    this.#declare([...(plan.setup ?? []), ...(scenario.vuSetup ?? [])]);
    this.lastingCount = this.#slotCount;
    this.#declare(scenario.flow);
  }

  /** The count is final only when the whole flow has been compiled. */
  get slotCount(): number {
    return this.#slotCount;
  }

  /** Maps each variable that a step captures or sets to its index in `Variables.slots`. */
  get named(): ReadonlyMap<string, number> {
    return this.#named;
  }

  /** Reserves an index in `Variables.slots` for a step's state, such as a loop counter. It is reset every iteration. */
  newSlot(): number {
    return this.#slotCount++;
  }

  /** Binds these variables to their slots only while `compile` runs, so that nested loops can reuse names. */
  within<T>(variables: readonly (readonly [name: string, slot: number])[], compile: () => T): T {
    const outer = variables.map(([name]) => [name, this.#named.get(name)] as const);
    for (const [name, slot] of variables) this.#named.set(name, slot);
    const compiled = compile();
    for (const [name, slot] of outer) {
      if (slot === undefined) this.#named.delete(name);
      else this.#named.set(name, slot);
    }
    return compiled;
  }

  /** Returns the value of an environment variable or a secret, or undefined if this agent lacks it. */
  constant({ kind, name }: Reference): string | undefined {
    const values = (kind === "env" ? this.#plan.env : this.#inputs.secrets) ?? {};
    return Object.hasOwn(values, name) ? values[name] : undefined;
  }

  /** Returns the function that reads a variable. Throws PLAN_INVALID if no such variable exists. */
  reader(variable: string): Reader {
    const slot = this.#named.get(variable);
    if (slot !== undefined) return ({ slots }) => slots[slot] ?? undefined;
    for (const [name, table] of Object.entries(this.#plan.data)) {
      const column = table.fields.indexOf(variable);
      if (column >= 0 && (table.rows.length > 0 || table.file !== undefined))
        return this.#fieldReader(name, table, column);
    }
    if (variable === "vu" && repeatsClientIds(this.#plan, this.#scenario)) return this.#uniqueVu();
    if (Object.hasOwn(READERS, variable)) return READERS[variable as Builtin];
    const hint = "Capture the variable in an earlier step, or add it as a column of a data table.";
    throw new LoadswarmError("PLAN_INVALID", `template uses {{ ${variable} }}, which is not defined`, hint);
  }

  #declare(flow: readonly Step[]): void {
    for (const step of stepsIn(flow)) {
      const captured = step.kind === "request" ? step.captures.map(({ variable }) => variable) : [];
      for (const name of step.kind === "set" ? step.values.map(([variable]) => variable) : captured)
        if (!this.#named.has(name)) this.#named.set(name, this.newSlot());
    }
  }

  /** Returns a reader of the VU's number that starts at 0 and is unique across all scenarios. */
  #uniqueVu(): (variables: Variables) => number {
    const index = this.#plan.scenarios.findIndex(({ name }) => name === this.#scenario.name);
    const idOf = index < 0 ? (vu: number) => vu + 1 : vuIdsOf(this.#plan, index);
    return ({ vu }) => idOf(vu) - 1;
  }

  #fieldReader(name: string, data: DataTable, column: number): Reader {
    const { rows, order, file } = data;
    // If the row holds a connection's credentials, the VU keeps that row, because it logs in only once.
    const keepsRow = logsInWith(this.#scenario, data) || connectsWith(this.#plan, this.#scenario, data);
    const ownRow = keepsRow ? this.#uniqueVu() : null;
    // By default the iteration's number selects the row, so that all agents together read the table in order.
    const isPerVu = order === "per-vu" || ownRow !== null;
    const source = this.#sources.getOrInsertComputed(name, () => rowSourceOf(name, data, this.#scenario, isPerVu));
    if (order === undefined && file === undefined && ownRow === null)
      return (variables) => {
        const row = variables.row % rows.length;
        variables.useRow(source, row);
        return rows[row]![column];
      };
    const { openTables } =
      require("../../../../engine/data/tables.ts") as typeof import("../../../../engine/data/tables.ts");
    const table = (this.#tables ??= openTables(this.#plan, this.#inputs.files))[name]!;
    const slot = this.#rows.getOrInsertComputed(name, () => this.newSlot());
    return (variables) => {
      const row = (variables.slots[slot] ??=
        ownRow === null ? variables.rowOf(table, name) : ownRow(variables) % table.rowCount) as number;
      if (row >= 0) variables.useRow(source, row);
      const text = row < 0 ? null : table.text(row, column);
      return text === null ? undefined : table.isJson(row, column) ? parseJson(text) : text;
    };
  }
}
