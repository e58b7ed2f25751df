// Reads k6's settings other than script options. Each comes from its flag, or else from its K6_ variable.

import type { PeerArguments } from "../../../cli/tool-command/flag-table.ts";
import { warn } from "../../../cli/warnings.ts";
import type { Io } from "../../../common/io.ts";
import { truthOf } from "../../../common/truth.ts";
import type { K6Command } from "../flags.ts";
import { fromFlags } from "../loader/options/combine.ts";
import { OptionError } from "../loader/options/values.ts";
import { NO_SPANS } from "../plan/option-table.ts";
import { type ConfigFile, readConfigFile } from "./config-file.ts";
import { CommandLineError } from "./errors.ts";

const CLOUD = "it is for Grafana Cloud";
const EXTENSIONS = "loadswarm adds no extensions to those that it has";

/** k6's environment variables that have no effect here, each with the reason to show in the warning. */
const IGNORED_VARIABLES: readonly (readonly [names: RegExp, why: string])[] = [
  [/^K6_(CLOUD\w+|EXIT_ON_RUNNING|SHOW_CLOUD_LOGS|NO_ARCHIVE_UPLOAD)$/, CLOUD],
  [/^K6_BROWSER_(DEBUG|LOG\w*|TRACES_METADATA)$/, "the browser's protocol is neither logged nor traced"],
  [/^K6_BROWSER_SCREENSHOTS_OUTPUT$/, "screenshots are saved in the current folder"],
  [/^K6_(ADDRESS|LINGER|PROFILING_ENABLED)$/, "there is no REST API of k6"],
  [/^K6_(AUTO_EXTENSION_RESOLUTION|BINARY_PROVISIONING|BUILD_SERVICE_URL|DEPENDENCIES_MANIFEST)$/, EXTENSIONS],
  [/^K6_(ENABLE_COMMUNITY_EXTENSIONS|PROVISION_\w+|STATSD_\w+)$/, EXTENSIONS],
  [
    /^K6_(HOSTS|THRESHOLDS|TLSAUTH|TLS_VERSION)$/,
    "k6 cannot read it either; set that option in the script or in the configuration file",
  ],
  [/^K6_USAGE_REPORT_URL$/, "loadswarm never reports usage"],
  [/^SSLKEYLOGFILE$/, "the keys of TLS sessions are not logged"],
];

export function warnAboutVariables(io: Pick<Io, "env" | "stderr">): void {
  for (const [name, value] of Object.entries(io.env)) {
    const [, why] = IGNORED_VARIABLES.find(([names]) => names.test(name)) ?? [];
    if (why !== undefined && value && truthOf(value) !== false) warn(`${name} has no effect: ${why}`, io);
  }
}

export class Settings {
  readonly config: ConfigFile;
  readonly #given: PeerArguments["given"];
  readonly #io: Pick<Io, "env" | "stderr">;

  /** Warns about the variables that have no effect. @throws LoadswarmError CONFIG_INVALID */
  constructor({ given }: PeerArguments, io: Pick<Io, "env" | "stderr">) {
    this.#given = given;
    this.#io = io;
    this.config = readConfigFile(this.text("config"), io);
    warnAboutVariables(io);
  }

  /** Returns the values of a flag that has no variable. */
  flag(name: string): readonly string[] {
    return this.#given.get(name) ?? [];
  }

  text(name: string): string | null {
    return (this.flag(name).at(-1) ?? this.#io.env[variableOf(name)]) || null;
  }

  /** Returns the values of a repeated flag, or else the comma-separated items of its K6_ variable. */
  list(name: string): readonly string[] {
    return this.#given.get(name) ?? this.text(name)?.split(",") ?? [];
  }

  /** @throws CommandLineError */
  isOn(name: string, byDefault = false): boolean {
    const text = this.text(name);
    return text === null ? byDefault : (truthOf(text) ?? this.#refuse(name, "true or false"));
  }

  /** @throws CommandLineError */
  oneOf<const T extends string>(name: string, choices: readonly T[]): T | null {
    const text = this.text(name);
    return text === null || choices.includes(text as T) ? (text as T) : this.#refuse(name, choices.join(" or "));
  }

  /** Returns a setting's name for messages: `--name` if the flag was given, and otherwise its K6_ variable. */
  sourceOf(name: string): string {
    return this.#given.has(name) ? `--${name}` : variableOf(name);
  }

  /** Returns the settings for the script loader. As in k6, only `run` passes on system variables by default. */
  forLoader(isRun: boolean, isLocal = false): { readonly env: readonly string[]; readonly k6: K6Command } {
    const flags = Object.fromEntries(this.#given);
    try {
      fromFlags(flags);
    } catch (error) {
      throw error instanceof OptionError ? new CommandLineError(error.message) : error;
    }
    this.oneOf("compatibility-mode", ["extended", "base", "experimental_enhanced"]);
    if ((this.text("traces-output") ?? "none") !== "none")
      warn(`${this.sourceOf("traces-output")} has no effect: ${NO_SPANS}`, this.#io);
    const features = this.list("features").flatMap((item) => item.split(",").map((name) => name.trim()));
    const k6 = {
      flags,
      isLocal,
      config: this.config,
      features: features.length === 0 ? null : features.filter((name) => name !== ""),
      includesSystemVariables: this.isOn("include-system-env-vars", isRun),
      type: this.oneOf("type", ["js", "archive"]),
    };
    return { env: this.flag("env"), k6 };
  }

  #refuse(name: string, wanted: string): never {
    throw new CommandLineError(`${this.sourceOf(name)} must be ${wanted}, but is ${JSON.stringify(this.text(name))}`);
  }
}

function variableOf(flag: string): string {
  return `K6_${flag.toUpperCase().replaceAll("-", "_")}`;
}
