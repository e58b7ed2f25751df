// Tracks which variables are defined at each point of a flow, and checks the templates and conditions that use them.

import { LIMITS } from "../defaults.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { type Reference, parseExpression, referencesOf } from "../syntax/expression.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { BUILTINS, TIMESTAMP, parseTemplate, referencesIn } from "../syntax/template.ts";
import { type Environment, missingVariable } from "./environment.ts";

/** What the flows of one plan have been found to use. */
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
  /** A later round of a loop sees what any step of the loop defines. These are the variables of each open loop. */
  readonly #loops: ReadonlySet<string>[] = [];
  readonly #isTimestampBuiltIn: boolean;

  /** `inherited` are the variables of setup, and `all` are those that any step of this flow defines. */
  constructor(context: VariableContext, inherited: readonly string[], all: readonly string[]) {
    this.#context = context;
    this.#known = new Set([...Object.keys(BUILTINS), ...(context.fields ?? []), ...inherited]);
    this.#isTimestampBuiltIn = !this.#known.has(TIMESTAMP) && !all.includes(TIMESTAMP);
  }

  /** These are the variables that the steps so far have left for later ones. */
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

  /** Reads branches that cannot see each other's variables. The steps after them see those of all. */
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

  /** Reads a loop. `own` are its element and index, and `later` the variables that its steps define. */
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
    const parts = parseTemplate(template);
    return !parts.ok || referencesIn(parts.value).every(({ kind, name }) => kind !== "variable" || this.#has(name));
  }

  /** A secret may stand only in what `isSent` to the target, because other values can reach results and other agents. */
  checkTemplates(templates: Iterable<readonly [Path, string]>, isSent: boolean): void {
    for (const [path, text] of templates) {
      const parts = text.includes("{{") ? parseTemplate(text) : null;
      if (parts?.ok !== true) continue;
      this.#check(referencesIn(parts.value), path, isSent);
    }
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
    // The search for a hint reads every variable, so it is skipped for the errors that are only counted.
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
