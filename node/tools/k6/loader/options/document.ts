// Builds a script's plan document from its options, and rewords the plan's diagnostics to refer to those options.

import { createHash } from "node:crypto";
import type { PlanDiagnostic } from "../../../../common/diagnostic.ts";
import { optionsOfPackages, type PackageBundle } from "../../../../engine/javascript/package-bundle.ts";
import { type Mask, maskOf } from "../../../../plan/credentials/mask.ts";
import { credentialsOfFiles, credentialsOfPlan } from "../../../../plan/credentials/sources.ts";
import type { BlobRef, CustomMetricType } from "../../../../plan/types.ts";
import type { Warn } from "./combine.ts";
import { withMaskedTags } from "./masked-tags.ts";
import { type OwnOptions, withStartAfter } from "./own-options.ts";
import { scenariosOf, usesShortcuts } from "./scenarios.ts";
import { tlsOf } from "./tls.ts";
import type { Entries } from "./values.ts";

export interface ScriptParts {
  readonly name: string;
  /** The JSON text of the compiled script. */
  readonly bundle: string;
  /** Maps each path that the init code passed to `open()` to the file's contents. */
  readonly opened: ReadonlyMap<string, Uint8Array>;
  readonly env: Readonly<Record<string, string>>;
  /** The options after `combineOptions`. */
  readonly options: Readonly<Entries>;
  readonly own: OwnOptions;
  readonly functions: readonly string[];
  readonly metrics: Readonly<Record<string, CustomMetricType>>;
  readonly timeMetrics: readonly string[];
  readonly failureRates?: readonly string[];
  readonly packages?: PackageBundle | undefined;
  /** Set if agents publish the script. They recognise its run by this hash (node/agent/own-script.ts). */
  readonly sourcesHash?: string | undefined;
  /** True under `loadswarm k6`, whose exit code must be the one that k6 would give. */
  readonly isOfK6Command?: boolean;
}

export interface ScriptDocument {
  readonly document: Entries;
  /** The bytes of the document's files, by their SHA-256. */
  readonly blobs: ReadonlyMap<string, Uint8Array>;
}

/** The default timeout of setup() and teardown(), as in k6. */
const PHASE_TIMEOUT = "1m";

/** The document has undefined entries, which JSON.stringify is meant to drop. @throws OptionError */
export function documentOf(parts: ScriptParts, warn: Warn): ScriptDocument {
  const { name, env, own, functions, metrics } = parts;
  const options = withMaskedTags(parts.options, maskOfScript(parts));
  const files = new Map<string, BlobRef>();
  const blobs = new Map<string, Uint8Array>();
  const addFile = (key: string, content: string | Uint8Array): string => {
    const bytes = typeof content === "string" ? Buffer.from(content) : content;
    const sha256 = createHash("sha256").update(bytes).digest("hex");
    files.set(key, { sha256, sizeBytes: bytes.byteLength });
    blobs.set(sha256, bytes);
    return key;
  };
  for (const [path, bytes] of parts.opened) addFile(path, bytes);
  const scenarios = withStartAfter(scenariosOf(options, functions, warn), own, warn);
  const { tls, certificatesByHost } = tlsOf(options, addFile, warn);
  const { tlsAuth: _tlsAuth, ...visible } = options;
  const timeoutOf = (phase: string, isSkipped: unknown): unknown =>
    functions.includes(phase) && isSkipped !== true ? (options[`${phase}Timeout`] ?? PHASE_TIMEOUT) : undefined;
  const thresholds = options.noThresholds === true ? undefined : thresholdsOf(options);
  const script = {
    bundle: addFile("(compiled script)", parts.bundle),
    env,
    setupTimeout: timeoutOf("setup", options.noSetup),
    teardownTimeout: timeoutOf("teardown", options.noTeardown),
    metrics,
    options: {
      ...visible,
      certificatesByHost,
      rampsAsK6: hasRamp(scenarios) || undefined,
      ratesAsK6: (parts.isOfK6Command && selectsScenario(thresholds)) || undefined,
      hasRenew: (own.mayRenew && functions.includes("renew")) || undefined,
      timeMetrics: parts.timeMetrics.length > 0 ? parts.timeMetrics : undefined,
      failureRates: parts.failureRates?.length ? parts.failureRates : undefined,
      ...optionsOfPackages(parts.packages),
      sourcesHash: parts.sourcesHash,
    },
  };
  const hosts = unlessEmpty((options.hosts ?? {}) as Entries);
  const { renewEvery } = own;
  const document = { name, script, files: Object.fromEntries(files), scenarios, tls, hosts, thresholds, renewEvery };
  return { document, blobs };
}

/** The files are searched only if the options have a tag to mask. */
function maskOfScript({ options, env, opened }: ScriptParts): Mask {
  let mask: Mask | undefined;
  const credentials = () => [
    credentialsOfPlan({ env, scenarios: options.scenarios }),
    ...credentialsOfFiles(opened).values(),
  ];
  return (text) => (mask ??= maskOf([], credentials().flat()))(text);
}

function selectsScenario(thresholds: Entries = {}): boolean {
  return Object.keys(thresholds).some((selector) => /[{,]\s*scenario\s*:/.test(selector));
}

/**
 * True if a scenario ramps VUs. The plan then sets `rampsAsK6`. That is not the default, because stored plans must keep
 * the load that they had.
 */
function hasRamp(scenarios: Entries): boolean {
  return Object.values(scenarios).some((scenario) => (scenario as Entries).executor === "ramping-vus");
}

/** A threshold without expressions stays in the script's options only, where `subMetricsOf` finds it. */
function thresholdsOf({ thresholds = {} }: Readonly<Entries>): Entries | undefined {
  const entries = Object.entries(thresholds as Record<string, unknown[]>).filter(([, list]) => list.length > 0);
  return unlessEmpty(Object.fromEntries(entries));
}

function unlessEmpty(entries: Entries): Entries | undefined {
  return Object.keys(entries).length === 0 ? undefined : entries;
}

/** Maps keys of the generated default scenario to the top-level options that they come from. */
const SHORTCUTS: Readonly<Record<string, string>> = { maxDuration: "duration", startVUs: "vus" };

/** Rewords an error or warning about the plan as a sentence that begins with the script option that caused it. */
export function inTermsOfOptions({ path, message }: PlanDiagnostic, options: Readonly<Entries>): string {
  if (usesShortcuts(options) && path.startsWith("scenarios.default")) {
    const key = path.slice("scenarios.default.".length);
    return `${SHORTCUTS[key] ?? (key || "the scenario")} ${message}`;
  }
  const named = path
    .replace(/^scenarios(.+)\.startAfter$/, "options.ext.loadswarm.startAfter$1")
    .replace(/^renewEvery$/, "options.ext.loadswarm.renewEvery")
    .replace(/^script\.env\b/, "__ENV")
    .replace(/^script\.metrics\b/, "the custom metrics")
    .replace(/^files\b/, "the opened files")
    .replace(/^script\.(options\.?)?|^(?=scenarios|thresholds|hosts)/, "options.");
  return `${named || "the plan of the script"} ${message}`;
}
