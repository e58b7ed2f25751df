// Tracks which variables are defined at each point of a flow, and checks the templates and conditions that use them.

import { LIMITS } from "../defaults.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { type Reference, parseExpression, referencesOf } from "../syntax/expression.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { BUILTINS, TIMESTAMP, parseTemplate, referencesIn, stringsIn, variablesIn } from "../syntax/template.ts";
import { type Environment, missingVariable } from "./environment.ts";

/** The environment variables and secrets that a plan's flows use. */
export interface Usage {
  readonly env: Map<string, string>;
  readonly secrets: Set<string>;
}

export interface VariableContext {
  /** The column names of all data tables. Null if some are not known yet, in which case any variable is accepted. */
  readonly fields: readonly string[] | null;
  readonly environment: Environment;
  readonly usage: Usage;
  readonly problems: Problem[];
}

export class KnownVariables {
  /** Maps each variable that the flow reads to the first place that does so. */
  read = new Map<string, Path>();
  readonly #context: VariableContext;
  readonly #known: Set<string>;
  /** These are the variables that steps have defined, in order. */
  readonly #defined: string[] = [];
  /** For each enclosing loop, the variables that its steps define. Any step of the loop sees them once the loop repeats. */
  readonly #loops: ReadonlySet<string>[] = [];
  readonly #isTimestampBuiltIn: boolean;

  /** `inherited` lists the variables that setup defines. `all` lists the variables that any step of this flow defines. */
  constructor(context: VariableContext, inherited: readonly string[], all: readonly string[]) {
    this.#context = context;
    this.#known = new Set([...Object.keys(BUILTINS), ...(context.fields ?? []), ...inherited]);
    this.#isTimestampBuiltIn = !this.#known.has(TIMESTAMP) && !all.includes(TIMESTAMP);
  }

  /** The variables that the steps so far have defined for later steps. */
  get defined(): readonly string[] {
    return this.#defined;
  }

  define(name: string, path: Path): void {
    this.checkName(name, path);
    if (this.#known.has(name)) return;
    this.#known.add(name);
    this.#defined.push(name);
  }

  checkName(name: string, path: Path): void {
    const owner = Object.hasOwn(BUILTINS, name)
      ? "built-in variable"
      : this.#context.fields?.includes(name)
        ? "data field"
        : null;
    if (owner !== null)
      this.#context.problems.push({ path, atKey: true, message: `is the name of a ${owner}; choose another` });
  }

  /** Reads branches that cannot see each other's variables. Later steps see the variables of every branch. */
  inBranches<T, R>(branches: readonly T[], read: (branch: T, index: number) => R): R[] {
    const before = this.#defined.length;
    const added = new Set<string>();
    const results = branches.map((branch, index) => {
      const result = read(branch, index);
      for (const name of this.#defined.splice(before)) if (this.#known.delete(name)) added.add(name);
      return result;
    });
    for (const name of added) this.#known.add(name);
    this.#defined.push(...added);
    return results;
  }

  /** Reads a loop. `own` lists the loop's element and index variables. `later` lists the variables that its steps set. */
  inLoop<R>(own: readonly string[], later: readonly string[], read: () => R): R {
    const added = own.filter((name) => !this.#known.has(name));
    for (const name of added) this.#known.add(name);
    this.#loops.push(new Set(later));
    const result = read();
    this.#loops.pop();
    for (const name of added) this.#known.delete(name);
    return result;
  }

  /** Returns true if an earlier step or a table defines every variable of the template. */
  canRender(template: string): boolean {
    return variablesIn(template).every((name) => this.#has(name));
  }

  /**
   * Checks templates. A template may use secrets only if it is sent to the target (`isSent`), because other templates
   * can end up in the results.
   */
  checkTemplates(templates: Iterable<readonly [Path, string]>, isSent: boolean): void {
    for (const [path, text] of templates) {
      const parts = text.includes("{{") ? parseTemplate(text) : null;
      if (parts?.ok !== true) continue;
      this.#check(referencesIn(parts.value), path, isSent);
    }
  }

  /** Checks every string of a value as a template. */
  checkWithin(value: unknown, path: Path, isSent = false): void {
    for (const text of stringsIn(value)) this.checkTemplates([[path, text]], isSent);
  }

  checkExpression(text: unknown, path: Path): void {
    const expression = typeof text === "string" ? parseExpression(text) : null;
    if (expression?.ok === true) this.#check(referencesOf(expression.value), path, false);
  }

  #has(name: string): boolean {
    return this.#context.fields === null || this.#known.has(name) || (name === TIMESTAMP && this.#isTimestampBuiltIn);
  }

  #check(references: readonly Reference[], path: Path, isSent: boolean): void {
    const { problems, usage, environment } = this.#context;
    for (const { kind, name } of new Map(references.map((each) => [`${each.kind}.${each.name}`, each])).values()) {
      if (kind === "variable") this.#checkVariable(name, path);
      else if (kind === "secret" && isSent) usage.secrets.add(name);
      else if (kind === "secret") {
        const message = `uses secret.${name}, but a secret may only stand in what a step sends, such as a header or a body`;
        problems.push({ path, message });
      } else if (environment(name) === undefined) problems.push({ path, message: missingVariable(name) });
      else usage.env.set(name, environment(name)!);
    }
  }

  #checkVariable(name: string, path: Path): void {
    const { problems } = this.#context;
    if (!this.read.has(name)) this.read.set(name, path);
    if (this.#has(name) || this.#loops.some((later) => later.has(name))) return;
    // Suggesting a name scans every variable, so skip that once there are more errors than will be listed.
    const hint = problems.length < LIMITS.diagnostics ? didYouMean(name, this.#known) : "";
    const isCondition = ["if", "while", "until"].includes(String(path.at(-1)));
    const quotes = isCondition && hint === "" ? `; as text it needs quotes: '${name}'` : "";
    const list = [...this.#known.values().take(20)].join(", ");
    problems.push({
      path,
      message: `uses {{ ${name} }}, which no earlier step captures and no data table defines${hint}; the known variables are ${list}${quotes}`,
    });
  }
}
