// A registry holds one row for each tool (k6, Locust and so on). Each layer declares its own row type, and
// tools/table.ts adds the rows, so that no layer imports a tool.

export class Registry<Row extends { readonly kind: string }> {
  #rows: readonly Row[] | null = null;

  register(rows: readonly Row[]): void {
    this.#rows = rows;
  }

  /** Throws if the registry is empty. Call it inside a function, because the table may be imported after your module. */
  all(): readonly Row[] {
    if (this.#rows === null) throw new Error("no tool is known, because the entry point did not import tools/table.ts");
    return this.#rows;
  }

  /** Returns the row for a parsed plan. */
  of({ kind }: { readonly kind: string }): Row {
    return this.all().find((row) => row.kind === kind)!;
  }
}
