// Implements `http.expectedStatuses`, k6's response callback that says which statuses count as success.

const MAX_CACHED_LISTS = 1000;

export class ExpectedStatuses {
  /** The accepted status ranges as a flat list: min, max, min, max and so on. */
  readonly #bounds: readonly number[];

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
  }

  static has(expected: ExpectedStatuses, status: number): boolean {
    const bounds = expected.#bounds;
    for (let i = 0; i < bounds.length; i += 2) if (status >= bounds[i]! && status <= bounds[i + 1]!) return true;
    return false;
  }

  static withChallenge(expected: ExpectedStatuses): ExpectedStatuses {
    return interned([...expected.#bounds, 401, 401]);
  }
}

const known = new Map<string, ExpectedStatuses>();

/** Returns the same object for equal ranges, because `HttpClient.operationOf` compares these objects by identity. */
function interned(bounds: readonly number[]): ExpectedStatuses {
  const key = bounds.join();
  if (!known.has(key)) {
    if (known.size >= MAX_CACHED_LISTS) known.clear();
    known.set(key, Object.freeze(new ExpectedStatuses(bounds)) as ExpectedStatuses);
  }
  return known.get(key)!;
}

export const DEFAULT_STATUSES = interned([200, 399]);

export function expectedStatuses(...statuses: unknown[]): ExpectedStatuses {
  if (statuses.length === 0) throw new Error("no arguments");
  return interned(statuses.flatMap(boundsOf));
}

function boundsOf(status: unknown, index: number): number[] {
  if (Number.isInteger(status)) return [status as number, status as number];
  const { min, max } = Object(status) as { min?: unknown; max?: unknown };
  if (min === undefined || max === undefined) {
    throw new Error(
      `argument number ${index + 1} to expectedStatuses was neither an integer nor an object like {min:100, max:329}`,
    );
  }
  if (Number.isInteger(min) && Number.isInteger(max)) return [min as number, max as number];
  throw new Error(`both min and max need to be integers for argument number ${index + 1}`);
}
