// The types of `import … from "loadswarm"`. docs/library.md has examples.

import type { Summary } from "../core/summary-type.ts";

export type { Failure, Metric, SeriesPoint, Summary, ThresholdResult, Trend } from "../core/summary-type.ts";

/** A source is a plan as an object, the path of a plan or a k6 script, or a URL to load. */
export type Source = string | URL | Readonly<Record<string, unknown>>;

/** A duration is text such as "30s", or a number of milliseconds. */
export type Duration = string | number;

/** Each option corresponds to the command-line flag of the same name, written in camel case. */
export interface SourceOptions {
  readonly target?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly tags?: Readonly<Record<string, string>>;
  /** Maps each zone's name to its weight, which sets that zone's share of the load. */
  readonly zones?: Readonly<Record<string, number>>;
  readonly rate?: number;
  readonly vus?: number;
  readonly spawnRate?: number;
  readonly duration?: Duration;
  readonly insecure?: boolean;
  readonly proxy?: string;
  /** Any other flags, as the command line takes them. */
  readonly args?: readonly string[];
  /** Relative paths start from this folder. The default is the current working directory. */
  readonly cwd?: string;
  /** Receives each warning and each line that a script logs. By default they go to stderr. */
  readonly onMessage?: (line: string) => void;
}

export interface FollowOptions extends SourceOptions {
  /** Aborting this signal stops the run. The promise then resolves to the summary, or rejects if no run had begun. */
  readonly signal?: AbortSignal;
  readonly html?: string;
  readonly junit?: string;
  readonly markdown?: string;
  /** The runs to compare with. Each is a file that `--json` wrote, the id of a run in the swarm, or "last". */
  readonly baseline?: string | readonly string[];
  readonly maxWorse?: number;
}

export interface RunOptions extends FollowOptions {
  readonly agents?: number;
  readonly workers?: number;
  readonly allowTarget?: readonly string[];
  readonly secretsDir?: string;
}

export interface PublishOptions extends FollowOptions {
  /** `k8s://NAMESPACE`, or the API URL of any agent, or several URLs that are tried in order. */
  readonly to?: string | readonly string[];
  /** The context of the kubeconfig for `k8s://NAMESPACE`. The default is the current one. */
  readonly kubeContext?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly operatorKey?: string;
  /** Publishing again with the same key returns the same run. */
  readonly key?: string;
  readonly minAgents?: number;
  /** The run waits until those that were published earlier are over. */
  readonly queue?: boolean;
}

/** `line` and `column` start at 1. Both are 1 if the place is not known. */
export interface Diagnostic {
  readonly severity: "error" | "warning";
  /** The file that has the problem, which may be a file that the source imports. */
  readonly file?: string;
  readonly hint?: string;
  readonly path: string;
  readonly line: number;
  readonly column: number;
  readonly message: string;
}

export type Validation =
  | { readonly ok: false; readonly faults: readonly Diagnostic[]; readonly warnings: readonly Diagnostic[] }
  | {
      readonly ok: true;
      readonly faults: readonly [];
      readonly warnings: readonly Diagnostic[];
      readonly name: string;
      readonly targets: readonly string[];
      readonly durationMs: number;
      /** The planned number of iterations, or null if that depends on how fast the target responds. */
      readonly iterations: number | null;
      readonly scenarios: readonly { readonly name: string; readonly executor: string; readonly load: string }[];
    };

/** `run`, `publish` and `validate` reject with this error if they cannot produce a summary or a validation result. */
export class LoadswarmError extends Error {
  /** The code with which the command line exits in this case. */
  readonly exitCode: number;
  constructor(message: string, exitCode: number);
}

/** Runs a test on this machine. It resolves to the summary even if the test fails, so look at `exitCode`. */
export function run(source: Source, options?: RunOptions): Promise<Summary>;

/** Runs a test on a swarm, and resolves to the summary when it has ended. */
export function publish(source: Source, options?: PublishOptions): Promise<Summary>;

/** Checks a plan or script without sending anything. */
export function validate(source: Source, options?: SourceOptions): Promise<Validation>;

/** Returns the command line's exit code for a summary from `run` or `publish`. Only 0 means that the test passed. */
export function exitCode(summary: Summary): number;
