// Maps Locust's options to loadswarm's settings. Locust has already read them from flags, variables and config files.

import type { OwnOption } from "../../../common/locust-form.ts";

/** The fields of Locust's `parsed_options`. Options with their default value are absent, and times are in seconds. */
export interface Options {
  readonly host?: string;
  readonly num_users?: number;
  readonly spawn_rate?: number;
  readonly hatch_rate?: number;
  readonly run_time?: number;
  readonly stop_timeout?: number;
  readonly step_users?: number;
  readonly step_time?: number;
  readonly user_classes?: readonly string[];
  readonly processes?: number;
  readonly web_host?: string;
  readonly web_port?: number;
  readonly autoquit?: number;
  readonly expect_workers?: number;
  readonly expect_workers_max_wait?: number;
  readonly csv_prefix?: string;
  readonly html_file?: string;
  readonly json_file?: string;
  readonly loglevel?: string;
  readonly [dest: string]: unknown;
}

/** Options that are also passed to the processes that run the users, where Locust or the locustfile reads them. */
const PASSED_ON = ["config_users", "equal_weights", "exit_code_on_error", "csv_prefix", "html_file", "profile", "otel"];

/** Returns the `locust` section of the plan, without the fields that the loader adds later. */
export function settingsOf(options: Options, own: readonly OwnOption[], hasShape: boolean): Record<string, unknown> {
  const { num_users: users = 1, run_time: runTime, stop_timeout: stopTimeout } = options;
  const spawnRate = options.spawn_rate ?? options.hatch_rate ?? 1;
  const settings = {
    host: options.host,
    classes: options.user_classes?.length ? options.user_classes : undefined,
    tags: options["tags"],
    excludeTags: options["exclude_tags"],
    users,
    spawnRate,
    // As in Locust, the run time is ignored if the locustfile has a `LoadTestShape`.
    duration: runTime && !hasShape ? `${runTime}s` : undefined,
    stopTimeout: stopTimeout ? `${stopTimeout}s` : undefined,
    resetStats: options["reset_stats"],
    processes: options.processes || undefined,
    logLevel: options.loglevel?.toUpperCase(),
    shape: stepsOf(options, users, spawnRate),
    options: Object.fromEntries([
      ...PASSED_ON.flatMap((dest) => (options[dest] === undefined ? [] : [[dest, options[dest]]])),
      ...own.filter(({ isDefault }) => !isDefault).map(({ dest, value }) => [dest, value]),
    ]),
  };
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}

/** Converts `--step-load` of Locust 1.1 into a load shape, which replaced that flag in later versions. */
function stepsOf({ step_time: seconds, step_users: step = 1 }: Options, users: number, spawnRate: number): unknown {
  if (seconds === undefined) return undefined;
  const changeAt = (_: unknown, i: number) => ({ at: i * seconds, users: Math.min(users, (i + 1) * step), spawnRate });
  return { changes: Array.from({ length: Math.ceil(users / Math.max(1, step)) }, changeAt) };
}
