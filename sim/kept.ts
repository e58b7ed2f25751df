// Results kept in a file, one JSON line each, so that a soak of days can be broken off at any moment and goes on later.

import { createHash } from "node:crypto";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { dirname, join, relative } from "node:path";
import type { Finding } from "./judge.ts";
import { promisesOf } from "./run.ts";
import type { Scenario } from "./scenario.ts";
import { SCENARIOS, scenarioNamed } from "./scenarios/all.ts";
import { firstOf, inOrder, keysOf, type Result, worseOf } from "./soak-table.ts";

/** From here on everything that decides how a run goes is imported, but for the scenario. */
const ROOT = join(import.meta.dirname, "run.ts");
const IMPORTED = /^(?:import|export) [^;]*?from "(\.[^"]+)";/gm;
/** On lines of its own: what follows its end on the same line is code. */
const COMMENT = /^[ \t]*(?:\/\/.*|\/\*(?:(?!\*\/)[^])*\*\/)\n/gm;
const DIGITS = 6;

/** Names the code that results belong to: 12 hexadecimal digits over all sources that a run is made of, whatever the scenario. */
export function codeVersion(): string {
  const texts = new Map<string, string>();
  const read = (path: string): void => {
    if (texts.has(path)) return;
    const text = readFileSync(path, "utf8");
    texts.set(path, text);
    for (const [, imported] of text.matchAll(IMPORTED)) read(join(dirname(path), imported!));
  };
  read(ROOT);
  const hash = createHash("sha256");
  for (const path of [...texts.keys()].sort()) hash.update(relative(import.meta.dirname, path)).update("\0").update(deciding(texts.get(path)!));
  return hash.digest("hex").slice(0, 12);
}

/** What of a source decides how a run goes: comments and types may be corrected while a soak goes on. */
export function deciding(source: string): string {
  return stripTypeScriptTypes(source.replace(COMMENT, "")).replace(/\s+/g, " ");
}

/** Names what a scenario says and promises, in 8 hexadecimal digits: one that is changed is played again, the others need not be. */
function defined(scenario: Scenario): string {
  return createHash("sha256").update(JSON.stringify(scenario)).digest("hex").slice(0, 8);
}

/** Runs of the same scenario and size with seeds one after the other that kept all promises as one; by scenario, size and seed. */
export function summed(results: readonly Result[]): Result[] {
  const sums: Result[] = [];
  for (const result of [...results].sort(inOrder)) {
    const last = sums.at(-1);
    const isSame = last?.scenario === result.scenario && last.agents === result.agents && last.code === result.code;
    const follows = isSame && (last.toSeed ?? last.seed) + 1 === result.seed;
    if (last === undefined || !follows || !last.held || !result.held) sums.push(result);
    else sums[sums.length - 1] = sumOf(last, result);
  }
  return sums;
}

function sumOf(earlier: Result, later: Result): Result {
  const findings = earlier.findings.map((finding, i) => worseOf(finding, later.findings[i]!));
  return { ...earlier, toSeed: later.toSeed ?? later.seed, findings, first: firstOf(earlier) };
}

/**
 * One line without its end: `worst` has, for each promise of the scenario in order, the value with its unit, "-" if there
 * was nothing to measure, and "!" behind it if the promise was broken. `first` is the same of a sum's first seed.
 */
export function lineOf(version: string, { scenario, agents, seed, toSeed, code = version, findings, first, error }: Result): string {
  const values = { worst: findings.map(textOf), first: first?.map(textOf) };
  const as = defined(scenarioNamed(scenario));
  return JSON.stringify({ code, scenario, as, agents, seed, toSeed, ...values, ...(error === null ? {} : { error }) });
}

function textOf({ worst, unit, held }: Finding): string {
  const text = worst === null ? "-" : `${Number(worst.toPrecision(DIGITS))}${unit}`;
  return held ? text : `${text}!`;
}

/**
 * That what older code has played need not be played again by newer code, from so many agents on, as what was changed cannot matter there.
 * Written into the file by `--carry-over`, or by hand, as a line of its own; `because` is for its readers.
 */
export interface Succession {
  readonly code: string;
  readonly follows: string;
  readonly fromAgents: number;
  /** Scenarios for which it does matter. */
  readonly except?: readonly string[];
  readonly because: string;
}

export interface Kept {
  /** Of the version asked for, and of those it follows: the newest of each run, and sums of runs that are not all in newer ones. */
  readonly results: readonly Result[];
  /** To that version, the oldest first. */
  readonly successions: readonly Succession[];
  /** That version; of a file without one, "". */
  readonly version: string;
  /** Lines that were not understood: torn by an abrupt end, or of scenarios that say or promise something else now. */
  readonly torn: number;
  /** Lines of other versions. */
  readonly others: number;
}

/** Reads files back. `version`: the one wanted; without it that of the last line. A file that does not exist is empty. */
export function readKept(files: readonly string[], version?: string): Kept {
  const lines = files.filter((file) => existsSync(file)).flatMap((file) => readFileSync(file, "utf8").split("\n"));
  const read = lines.filter((line) => line !== "").map(entryOf);
  const wanted = version ?? read.findLast((one) => one !== null)?.code ?? "";
  const played = read.filter((one): one is Result => one !== null && !("follows" in one));
  const successions = read.filter((one) => one !== null && "follows" in one);
  const codes = lineage(wanted, successions);
  const counting = codes.flatMap(({ code, fromAgents, except }) =>
    played.filter((one) => one.code === code && one.agents >= fromAgents && !except.has(one.scenario)),
  );
  const results = new Map<string, Result>();
  for (const one of counting) for (const key of keysOf(one)) results.set(key, one);
  return {
    results: [...new Set(results.values())],
    successions: codes.flatMap(({ code }) => successions.findLast((one) => one.code === code) ?? []),
    version: wanted,
    torn: read.filter((one) => one === null).length,
    others: played.length - counting.length,
  };
}

/** Code, and which of its results count: from so many agents on, and not of these scenarios. */
interface Ancestor {
  readonly code: string;
  readonly fromAgents: number;
  readonly except: ReadonlySet<string>;
}

/** The code wanted and what it follows, the oldest first. */
function lineage(wanted: string, successions: readonly Succession[]): Ancestor[] {
  const found: Ancestor[] = [{ code: wanted, fromAgents: 0, except: new Set() }];
  for (;;) {
    const { code, fromAgents, except } = found[0]!;
    const last = successions.findLast((one) => one.code === code);
    if (last === undefined || found.some((one) => one.code === last.follows)) return found;
    const both = new Set([...except, ...(last.except ?? [])]);
    found.unshift({ code: last.follows, fromAgents: Math.max(fromAgents, last.fromAgents), except: both });
  }
}

/** Appends results to a file. Each is one write: an end at any moment costs the line being written. */
export class Keeper {
  readonly #file: string;
  readonly #version: string;

  constructor(file: string, version: string) {
    this.#file = file;
    this.#version = version;
    const isTorn = existsSync(file) && !/(^|\n)$/.test(readFileSync(file, "utf8").slice(-1));
    // What comes next must not become part of what was torn; and a folder that does not exist is told now.
    appendFileSync(file, isTorn ? "\n" : "");
  }

  add(result: Result): void {
    appendFileSync(this.#file, `${lineOf(this.#version, result)}\n`);
  }
}

function entryOf(line: string): Result | Succession | null {
  try {
    const entry = JSON.parse(line);
    if ("follows" in entry) return entry;
    const { code, scenario: name, as, agents, seed, toSeed, worst: values, first, error = null } = entry;
    const scenario = SCENARIOS.find((one) => one.name === name);
    if (scenario === undefined || as !== defined(scenario)) return null;
    const promises = promisesOf(scenario);
    if (error === null && values.length !== promises.length) return null;
    const found = (text: string, i: number) => findingOf(promises[i]!.promise, text);
    const findings = (values as string[]).map(found);
    const held = error === null && findings.every((finding) => finding.held);
    const range = toSeed === undefined ? {} : { toSeed, first: first?.map(found) };
    return { code, scenario: name, agents, seed, ...range, held, findings, error };
  } catch {
    return null;
  }
}

function findingOf(promise: Finding["promise"], text: string): Finding {
  const [, value, unit, broken] = /^(-|[\d.e+-]+|Infinity)(x|ms|)(!?)$/.exec(text)!;
  const worst = value === "-" ? null : Number(value);
  return { promise, held: broken === "", worst, bound: 0, unit: unit as Finding["unit"], detail: "" };
}
