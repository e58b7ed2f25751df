// Finds out whether a test ran differently on the agents than it would have on this machine.
//
// The text of a test cannot tell which files and variables it needs, because it may compute their names. So the agents
// report what the test asked for in vain (engine/recording/misses.ts), and the command looks for the same names here.
// So the agents learn nothing of the files that were not published, and no project has to be listed.

import { connect, isIP } from "node:net";
import { homedir } from "node:os";
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { entriesMatching, hasEntries } from "../../common/folders.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { statsOf } from "../../loader/files/bounded-file.ts";
import { describesMachine } from "../../loader/options/environment.ts";
import { NO_RESPONSE } from "../../metrics/results.ts";
import { unbracketed } from "../../net/hosts.ts";
import { trustSystem } from "../../net/system-trust.ts";
import { untested, wereVusSlowed } from "../../summary/judging/untested.ts";
import { followsK6 } from "../../summary/k6-conventions.ts";
import { hasEnded } from "../../summary/state.ts";
import { isLeftBehind, pathOfImport } from "./left-behind.ts";
import { ImportsHere } from "./missed-imports.ts";

type Difference = NonNullable<Summary["differences"]>[number];

/** A target that takes longer to accept a connection counts as out of this machine's reach. */
const CONNECT_MS = 3000;
/** In a shorter run, the generator may be busy with its start for most of the time, as the real tool would be. */
const MIN_OVERLOAD_SECONDS = 30;

export interface DifferenceOptions {
  /** The test's file. It is absent if the command only watches the run. */
  readonly source?: string;
  /** The Python that the user has named for a locustfile. */
  readonly python?: string | null | undefined;
  warn?(text: string): void;
  /** Returns the files that one agent has written and another has read. */
  readonly sharedFiles?: ((hasEnded: boolean) => readonly string[]) | undefined;
}

const all = (kind: Difference["kind"], names: readonly string[]): Difference[] => names.map((name) => ({ kind, name }));

function adding(summary: Summary, found: readonly Difference[]): Summary {
  return found.length === 0 ? summary : { ...summary, differences: [...(summary.differences ?? []), ...found] };
}

/** Compares the summaries of one run with this machine. */
export class Differences {
  readonly #options: DifferenceOptions;
  readonly #env: Io["env"];
  /** Each name is judged once, before files of the run come back. The value is its name here, or null if it is missing. */
  readonly #files = new Map<string, string | null>();
  readonly #imports: ImportsHere;
  readonly #warned = new Set<string>();
  #isStopping = false;

  constructor(options: DifferenceOptions, env: Io["env"]) {
    this.#options = options;
    this.#env = env;
    this.#imports = new ImportsHere(options.python, env);
  }

  /** Works like `addTo`, and stops an active run that differs, because more load would be wrong load. */
  watch(given: Summary, own: { stop(): Promise<unknown> } | null): Summary {
    const summary = this.addTo(given);
    if (own === null || this.#isStopping || summary.differences === undefined || hasEnded(summary)) return summary;
    this.#isStopping = true;
    // If the stop fails, the next summary repeats it.
    own.stop().catch(() => (this.#isStopping = false));
    return summary;
  }

  /** Adds `unsentVariables` and `differences` to a summary of the agents. */
  addTo(summary: Summary, isFinal = false): Summary {
    // LOADSWARM_* variables are never meant for a test.
    const isUnsent = (name: string): boolean => this.#env[name] !== undefined && !name.startsWith("LOADSWARM_");
    const ofTest = summary.unsetVariables?.filter(isUnsent) ?? [];
    const ofLibraries = summary.unsetLibraryVariables?.filter((name) => isUnsent(name) && !describesMachine(name));
    const unsent = [...ofTest, ...(ofLibraries ?? [])];
    const files = (summary.missedFiles ?? []).flatMap(
      ({ name, found }) => this.#files.getOrInsertComputed(name, () => this.#nameHere(name, found, summary)) ?? [],
    );
    return adding(unsent.length === 0 ? summary : { ...summary, unsentVariables: unsent }, [
      ...all("file", files),
      ...all("import", this.#importsOf(summary)),
      ...all(
        "variable",
        ofTest.filter((name) => !describesMachine(name)),
      ),
      ...all("shared file", this.#options.sharedFiles?.(isFinal) ?? []),
    ]);
  }

  /** Libraries try many modules that they can do without, so only the test's own imports make a difference. */
  #importsOf({ missedImports = [] }: Summary): string[] {
    const names = missedImports.map(({ name }) => name);
    const ofJob = names.filter((name) => isLeftBehind(pathOfImport(name), this.#env));
    const here = [...new Set([...this.#imports.among(names), ...ofJob])];
    const ofTest = missedImports
      .filter(({ name, isOfTest }) => isOfTest && here.includes(name))
      .map(({ name }) => name);
    const others = here.filter((name) => !ofTest.includes(name) && !this.#warned.has(name));
    for (const name of others) this.#warned.add(name);
    if (others.length > 0)
      this.#options.warn?.(`the agents lack ${others.join(", ")}, which a library tried to import and your Python has`);
    return ofTest;
  }

  #nameHere(name: string, found: number, summary: Summary): string | null {
    const { source } = this.#options;
    // k6 opens files relative to its script.
    const base = followsK6(summary) && source !== undefined ? dirname(source) : ".";
    const path = name.startsWith("~/") ? join(homedir(), name.slice(2)) : resolve(base, name);
    // A command that only watches may come after the run's own files have come back.
    const untilMs = source === undefined ? Date.parse(summary.startedAt ?? "") || Infinity : Infinity;
    const isHere = (each: string): boolean => {
      const stats = statsOf(each);
      return stats !== null && stats.birthtimeMs < untilMs && (stats.isFile() || hasEntries(each));
    };
    const paths = /[*?[]/.test(name) && statsOf(path) === null ? entriesMatching(path) : [path];
    if (paths.values().filter(isHere).drop(found).next().done && !isLeftBehind(path, this.#env)) return null;
    // The sandbox knows an Artillery test's files by their absolute paths, so --include can send those too.
    const isFixed = name.startsWith("~/") || (isAbsolute(name) && !followsK6(summary));
    return isFixed ? name : relative(".", path).replaceAll(sep, "/");
  }
}

/** Adds the causes for which a run has tested nothing, if they lie in a remote swarm and a tool would not have met them here. */
export async function withCausesInSwarm(summary: Summary): Promise<Summary> {
  if (untested(summary).length === 0) return summary;
  const { requests, iterations, targets = [] } = summary;
  const isUnreached = requests.failed > 0 && requests.failed === requests.total && requests.bytesSent === 0;
  const isOfNetwork = summary.errors.some(({ kind }) => NO_RESPONSE.has(kind));
  const isOverloaded = wereVusSlowed(summary) && summary.durationSeconds >= MIN_OVERLOAD_SECONDS;
  // JMeter counts a sample that a stop has interrupted as a closed socket, which says nothing about the network.
  const isOfStop =
    summary.errors.every(({ kind }) => kind === "reset") &&
    iterations.started - iterations.completed >= requests.failed;
  if (!isUnreached || !isOfNetwork || isOfStop) return adding(summary, isOverloaded ? all("load", ["CPU"]) : []);
  // Without its address, nothing shows that the target is out of this machine's reach too.
  if (targets.length === 0) return adding(summary, all("target", ["the target"]));
  const reached = await Promise.all(targets.map(async (target) => ((await mayReach(target)) ? [target] : [])));
  return adding(summary, all("target", reached.flat()));
}

/** Opens one connection, and sends no request. Resolves to false only if that has failed. */
async function mayReach(target: string): Promise<boolean> {
  const url = URL.parse(target);
  const isTls = /^(https|wss):/.test(target);
  const port = Number(url?.port || (isTls ? 443 : /^(http|ws):/.test(target) ? 80 : 0));
  if (url === null || port === 0 || url.protocol === "udp:") return true;
  const host = unbracketed(url.hostname);
  if (isTls) trustSystem();
  const options = { host, port, servername: isIP(host) === 0 ? host : "" };
  const socket = isTls ? process.getBuiltinModule("node:tls").connect(options) : connect(options);
  return new Promise<boolean>((done) => {
    socket.once(isTls ? "secureConnect" : "connect", () => done(true));
    socket.on("error", () => done(false)).setTimeout(CONNECT_MS, () => done(false));
  }).finally(() => socket.destroy());
}
