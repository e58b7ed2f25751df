// Converts an Artillery script to a plan and lists the parts that have no equivalent.

import { Document, Scalar, visit } from "yaml";
import { LoadswarmError } from "../../common/errors.ts";
import { printableLines } from "../../common/printable.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { isMap } from "../../plan/syntax/schema-kit.ts";
import { dataOf, rangesOf, type ReadFile } from "./data.ts";
import { thresholdsOf } from "./ensure.ts";
import { Notes } from "./notes.ts";
import { loadOf } from "./phases.ts";
import { lowerCased, type UserDefaults } from "./request.ts";
import { scenariosOf } from "./scenarios.ts";
import { templates } from "./templates.ts";
import { durationOf, merged, type Values } from "./values.ts";

export interface Converted {
  readonly plan: Values;
  /** This is the plan in YAML. */
  readonly text: string;
  /** Each note has the form `place: message`. */
  readonly notes: readonly string[];
}

/** These keys of each config section are either converted or safe to ignore. */
const KNOWN = {
  config: [
    "target",
    "phases",
    "http",
    "defaults",
    "variables",
    "payload",
    "ensure",
    "plugins",
    "environments",
    "apdex",
    "timeout",
  ],
  http: ["timeout", "defaults", "extendedMetrics"],
  defaults: ["headers", "cookie"],
  plugins: ["ensure", "expect", "apdex", "metrics-by-endpoint"],
} as const;

export function isArtillery(script: unknown): script is Values {
  return isMap(script) && isMap(script["config"]) && Array.isArray(script["scenarios"]);
}

/**
 * Converts a script to a plan called `name`. Loops are unrolled as far as the limits of a plan allow.
 * @throws LoadswarmError USAGE if the script lacks the environment
 */
export function convertArtillery(script: Values, name: string, environment: string | null, read: ReadFile): Converted {
  let maxLoopSteps: number = LIMITS.steps;
  for (let attempt = 0; ; attempt++) {
    const { plan, notes } = convertWith(script, name, environment, read, maxLoopSteps);
    const flows = Object.values(plan["scenarios"] as Record<string, { flow: Values[] }>).map(({ flow }) => flow);
    const longest = Math.max(0, ...flows.map((flow) => flow.length));
    const requests = flows.flat().filter((step) => !("think" in step)).length;
    let usage = Math.max(longest / LIMITS.steps, requests / LIMITS.requests);
    if (usage <= 1 || maxLoopSteps === 0) {
      const text = yamlOf(plan);
      usage = Buffer.byteLength(text) / LIMITS.textBytes;
      if (usage <= 1 || maxLoopSteps === 0) return { plan, text, notes };
    }
    // The minimum grows with each attempt, so that the search also ends soon if loops are not the cause.
    maxLoopSteps = Math.floor(Math.min(maxLoopSteps, longest) / Math.max(usage, 1 + 0.01 * 2 ** attempt));
  }
}

/** Strings with control characters get double quotes, because YAML reads escapes only there. */
function yamlOf(plan: unknown): string {
  const document = new Document(plan, { aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === "string" && printableLines(node.value) !== node.value) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return printableLines(document.toString({ lineWidth: 0 }));
}

function convertWith(
  script: Values,
  name: string,
  environment: string | null,
  read: ReadFile,
  maxLoopSteps: number,
): Omit<Converted, "text"> {
  const notes = new Notes();
  const at = notes.below("config");
  const config = configOf(script["config"] as Values, environment, at);
  const mapAt = (key: string, within: Values = config): Values => (isMap(within[key]) ? within[key] : {});
  const [http, plugins] = [mapAt("http"), mapAt("plugins")];
  const defaults = { ...mapAt("defaults"), ...mapAt("defaults", http) };
  for (const [what, map] of Object.entries({ config, http, defaults, plugins })) {
    const unknown = Object.keys(map).filter(
      (key) => !(KNOWN[what as keyof typeof KNOWN] as readonly string[]).includes(key),
    );
    for (const key of unknown)
      (what === "config" ? at : at.below(what)).below(key).add("has no equivalent and was omitted");
  }
  for (const hook of ["before", "after"])
    if (script[hook] !== undefined) notes.below(hook).add("has no equivalent and was omitted");
  const target = URL.parse(String(config["target"] ?? ""));
  if (target === null) at.below("target").add("is not a URL; set the target in the plan or with --target-url");
  const user = (): UserDefaults => ({
    path: target === null ? "" : target.pathname.replace(/\/$/, ""),
    headers: lowerCased(defaults["headers"], at.below("defaults")),
    cookies: templates({ ...mapAt("cookie", defaults) }, at.below("defaults")) as Values,
    timeout: durationOf(http["timeout"] ?? config["timeout"])?.text ?? null,
  });
  const data = dataOf(config["variables"], config["payload"], read, at);
  const scenarios = scenariosOf(
    script["scenarios"] as unknown[],
    loadOf(config["phases"], at.below("phases")),
    () => ({ defaults: user(), maxLoopSteps }),
    notes,
  );
  const tables = { ...data, ...rangesOf(notes) };
  const thresholds = thresholdsOf({ ...mapAt("ensure", plugins), ...mapAt("ensure") }, at.below("ensure"));
  // With the expect plugin, a failed check makes Artillery exit with an error. This threshold does the same.
  if (isMap(plugins["expect"]) && scenarios.haveChecks) thresholds["checks"] = ["rate>=1"];
  const plan = {
    name,
    ...(target === null ? {} : { target: target.origin }),
    scenarios: scenarios.byName,
    ...(Object.keys(tables).length === 0 ? {} : { data: tables }),
    ...(Object.keys(thresholds).length === 0 ? {} : { thresholds }),
  };
  return { plan, notes: notes.all() };
}

function configOf(config: Values, environment: string | null, notes: Notes): Values {
  const environments = isMap(config["environments"]) ? config["environments"] : {};
  const names = Object.keys(environments).join(", ");
  if (environment === null) {
    if (names !== "")
      notes.below("environments").add(`no environment was applied; choose one with --environment: ${names}`);
    return config;
  }
  if (isMap(environments[environment])) return merged(config, environments[environment]) as Values;
  throw new LoadswarmError(
    "USAGE",
    `--environment: the script has no environment called ${environment}`,
    names === "" ? "The script defines no environments. Leave the option out." : `Choose one of: ${names}.`,
  );
}
