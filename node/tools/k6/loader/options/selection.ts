// Applies k6's flags --scenario and --once to the options of a script.

import { didYouMean } from "../../../../plan/syntax/suggest.ts";
import { type Entries, OptionError } from "./values.ts";

const SHORTCUTS = ["vus", "duration", "iterations", "stages"];
/** With --once, a scenario keeps only these keys. */
const KEPT = ["exec", "env", "tags", "options"];

export class Selection {
  readonly #names: readonly string[] | null;
  readonly #isOnce: boolean;
  readonly #flag: string;
  readonly #warn: (warning: string) => void;

  constructor(flags: Readonly<Entries>, warn: (warning: string) => void) {
    const given = flags["scenario"] === undefined ? null : [flags["scenario"]].flat().join();
    this.#names = given?.split(",").map((name) => name.trim()) ?? null;
    this.#isOnce = [flags["once"]].flat().at(-1) === "true";
    this.#flag = given === null ? "--once" : "--scenario";
    this.#warn = warn;
  }

  /** With --scenario or --once, drops `SHORTCUTS` from each layer. The last layer is the flags. @throws OptionError */
  withoutShortcuts(layers: readonly Entries[]): readonly Entries[] {
    if (this.#names === null && !this.#isOnce) return layers;
    const given = SHORTCUTS.find((name) => name in layers.at(-1)!)?.replace("stages", "stage");
    if (given !== undefined) throw new OptionError([this.#flag], `cannot be combined with --${given}`);
    const dropped = SHORTCUTS.filter((name) => layers.some((layer) => name in layer));
    if (dropped.length > 0) this.#warn(`${this.#flag} overrides ${dropped.join(", ")}`);
    return layers.map((layer) => filtered(layer, (name) => !SHORTCUTS.includes(name)));
  }

  /** @throws OptionError */
  applyTo(options: Entries): Entries {
    const selected = this.#names === null ? options : this.#select(options, this.#names);
    if (!this.#isOnce) return selected;
    const all = Object.entries((selected["scenarios"] ?? {}) as Record<string, Entries>);
    if (all.length > 1 && this.#names === null) {
      const names = all.map(([name]) => name).join(",");
      throw new OptionError(["--once"], `needs a single scenario; choose some with --scenario ${names}`);
    }
    const once = ([name, scenario]: [string, Entries]): [string, Entries] => [
      name,
      { executor: "shared-iterations", vus: 1, iterations: 1, ...filtered(scenario, (key) => KEPT.includes(key)) },
    ];
    return { ...selected, scenarios: Object.fromEntries(all.length > 0 ? all.map(once) : [once(["default", {}])]) };
  }

  #select(options: Entries, names: readonly string[]): Entries {
    const { scenarios = {}, thresholds } = options as Record<string, Entries | undefined>;
    const known = Object.keys(scenarios);
    const missing = names.find((name) => !known.includes(name));
    if (missing !== undefined) {
      const hint = didYouMean(missing, known) || `; it has ${known.join(", ") || "no named scenario"}`;
      throw new OptionError(["--scenario"], `names ${JSON.stringify(missing)}, which the script lacks${hint}`);
    }
    const skipped = Object.keys(thresholds ?? {}).filter((selector) => {
      const [, name = ""] = /.*[{,]\s*["']?scenario["']?\s*:\s*["']?(.*?)["']?\s*[,}]/.exec(selector) ?? [];
      return known.includes(name) && !names.includes(name);
    });
    if (skipped.length > 0) this.#warn(`--scenario skips the thresholds of other scenarios: ${skipped.join("; ")}`);
    return {
      ...options,
      scenarios: filtered(scenarios, (name) => names.includes(name)),
      ...(thresholds && { thresholds: filtered(thresholds, (selector) => !skipped.includes(selector)) }),
    };
  }
}

function filtered(entries: Entries, keeps: (key: string) => boolean): Entries {
  return Object.fromEntries(Object.entries(entries).filter(([key]) => keeps(key)));
}
