// Gives a step the keys of `defaults` that it lacks.

import { LIMITS } from "../defaults.ts";
import type { Written } from "../protocols/protocol.ts";
import { definitionOf } from "../protocols/protocols.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { mapOrEmpty } from "../syntax/is-map.ts";
import { present } from "../syntax/schema-kit.ts";
import { stringsIn } from "../syntax/template.ts";
import type { KnownVariables } from "./variables.ts";

/** One default header, query parameter or `auth` setting. For `auth`, `name` is "authorization". */
interface Entry {
  readonly key: "headers" | "query" | "auth";
  readonly name: string;
  readonly value: unknown;
  readonly path: Path;
  readonly templates: readonly string[];
  /** Identifies the last flow that used this default, so that the default's variables are checked only once per flow. */
  usedIn: KnownVariables["read"] | null;
  /** Set if a step skipped this default because of an undefined variable. It holds the variables of that step's flow. */
  skippedIn: KnownVariables | null;
}

/** The approximate overhead, in characters, of one default in one step. */
const ENTRY_CHARS = 50;

/** The `defaults` of the plan or of one scenario. */
export class StepDefaults {
  readonly #written: Written;
  readonly #outer: StepDefaults | null;
  readonly #entries: Entry[] = [];
  /** The characters that all defaults have added to steps so far. The plan and its scenarios share this counter. */
  readonly #added: { chars: number };

  /** `written` must be valid. The `outer` defaults apply to whatever `written` does not set. */
  constructor(written: unknown, path: Path, outer: StepDefaults | null) {
    this.#written = mapOrEmpty(written);
    this.#outer = outer;
    this.#added = outer === null ? { chars: 0 } : outer.#added;
    const add = (key: Entry["key"], name: string, value: unknown, at: Path): unknown =>
      this.#entries.push({
        key,
        name,
        value,
        path: at,
        templates: stringsIn([name, value]),
        usedIn: null,
        skippedIn: null,
      });
    if (this.#written["auth"] !== undefined) add("auth", "authorization", this.#written["auth"], [...path, "auth"]);
    for (const key of ["headers", "query"] as const)
      for (const [name, value] of Object.entries(this.#written[key] ?? {})) add(key, name, value, [...path, key, name]);
  }

  settingOf(key: "timeout" | "failOn"): unknown {
    return this.#written[key] ?? this.#outer?.settingOf(key);
  }

  /**
   * Returns the step with the defaults of the kinds in `keys` added. A default is skipped if it uses a variable that is
   * not defined yet, so that the request that fetches a token does not itself need the token.
   */
  apply(step: Written, keys: readonly Entry["key"][], variables: KnownVariables): Written {
    if (step["defaults"] === false || this.#added.chars > LIMITS.defaultsChars) return step;
    let result = step;
    for (const entry of this.#entries) {
      const { key, name, value, templates } = entry;
      if (!keys.includes(key)) continue;
      this.#added.chars += templates.reduce((sum, text) => sum + text.length, ENTRY_CHARS);
      if (hasOwn(result, entry)) continue;
      if (!templates.every((text) => variables.canRender(text))) {
        entry.skippedIn = variables;
        continue;
      }
      if (entry.usedIn !== variables.read) variables.checkWithin(templates, entry.path, true);
      entry.usedIn = variables.read;
      result = { ...result, [key]: key === "auth" ? value : { ...(result[key] as object), [name]: value } };
    }
    return this.#outer?.apply(result, keys, variables) ?? result;
  }

  /** Reports defaults that are too large, and defaults that every step skipped, probably due to a misspelt variable. */
  check(problems: Problem[]): void {
    if (this.#added.chars > LIMITS.defaultsChars) {
      const message = `must add at most ${LIMITS.defaultsChars} characters to all steps together; split the plan`;
      if (this.#outer === null) problems.push({ path: ["defaults"], message });
      return;
    }
    for (const entry of this.#entries) {
      if (entry.usedIn !== null || entry.skippedIn === null) continue;
      const before = problems.length;
      entry.skippedIn.checkWithin(entry.templates, entry.path, true);
      const message = "applies to no step, because none comes after the step that defines its variable";
      if (problems.length === before) problems.push({ path: entry.path, message });
    }
  }
}

function hasOwn(step: Written, { key, name }: Entry): boolean {
  if (key === "query") {
    const url = step[present(step, definitionOf(step)!.keys)[0]!] as string;
    return new URLSearchParams(url.split("?")[1]).has(name) || Object.hasOwn(step["query"] ?? {}, name);
  }
  const lower = name.toLowerCase();
  if (lower === "authorization" && step["auth"] !== undefined) return true;
  // A form or multipart body never gets the default content type, because the server could not parse it.
  if (lower === "content-type" && present(step, ["form", "multipart"]).length > 0) return true;
  return Object.keys(step["headers"] ?? step["metadata"] ?? {}).some((each) => each.toLowerCase() === lower);
}
