// Connects a compiled request to one thread's protocol driver, and finds the `Operation` that records its metrics.

import type { SessionContext } from "../../../engine/session/context.ts";
import { StepFailures } from "../../../engine/session/failures.ts";
import { reservedTags } from "../../../engine/session/keys.ts";
import { Operation, type OperationBase } from "../../../engine/session/operation.ts";
import { ENDPOINT } from "../../../metrics/series/endpoints.ts";
import type { Tag } from "../../../metrics/series/series.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { builtInTags } from "../../../plan/requests.ts";
import type { Flow } from "./flow.ts";
import type { CompiledRequest } from "./request.ts";
import type { Variables } from "./values/variables.ts";

/** How many more `Operation` objects, one per combination of tags, may be cached. A scenario's steps share one budget. */
export interface OperationBudget {
  left: number;
}

export class BoundRequest {
  readonly kind = "request";
  readonly compiled: CompiledRequest;
  readonly #base: OperationBase;
  readonly #builtIn: readonly Tag[];
  readonly #reserved: Flow["reserved"];
  readonly #budget: OperationBudget;
  /** Set if all tags are constant. Otherwise it is null, and `#operations` has an `Operation` per set of tag values. */
  readonly #constant: Operation | null;
  readonly #operations = new Map<string, Operation>();

  constructor(
    compiled: CompiledRequest,
    { scenario, reserved, endpoints }: Flow,
    context: SessionContext,
    budget: OperationBudget,
  ) {
    const { step, evaluation, tags } = compiled;
    const { name, protocol } = step;
    const driver = context.protocols.load(protocol, scenario);
    const failures = new StepFailures(context.arena.series, scenario.name, name, evaluation);
    compiled.preload?.();
    this.compiled = compiled;
    this.#base = { name, protocol, driver, evaluation, context, failures };
    const grouped = endpoints.has(name) && { [ENDPOINT]: endpoints.get(name)! };
    this.#builtIn = reservedTags({ ...builtInTags(scenario, step), ...grouped });
    this.#reserved = reserved;
    this.#budget = budget;
    const values = tags.map(([, template]) => template.constant);
    this.#constant = values.every((value) => value !== null) ? this.#operationWith(values) : null;
  }

  operationOf(variables: Variables): Operation {
    return this.#constant ?? this.#dynamicOperationOf(variables);
  }

  /** A tag whose variable has no value becomes empty, and the request is still sent. */
  #dynamicOperationOf(variables: Variables): Operation {
    const values = this.compiled.tags.map(([, template]) => bounded(template.render(variables) ?? ""));
    const key = values.length === 1 ? values[0]! : JSON.stringify(values);
    const known = this.#operations.get(key);
    if (known !== undefined) return known;
    const operation = this.#operationWith(values);
    if (this.#budget.left > 0) {
      this.#budget.left--;
      this.#operations.set(key, operation);
    }
    return operation;
  }

  #operationWith(values: readonly string[]): Operation {
    const { mask } = this.#base.context.arena.series;
    const own = this.compiled.tags.map(([name, { constant }], i) => {
      const value = values[i]!;
      // A constant that has come from a variable is masked like any other value.
      const isPlanned = constant !== null && (this.compiled.step.tags?.[name] === value || mask(value) === value);
      return { name, value, isReserved: isPlanned || this.#reserved.get(name)?.has(value) === true };
    });
    return new Operation(this.#base, [...this.#builtIn, ...own]);
  }
}

/** Truncates a tag value. A captured value may have thousands of characters, and would bloat every report. */
function bounded(value: string): string {
  return value.slice(0, LIMITS.tagValueLength).toWellFormed();
}
