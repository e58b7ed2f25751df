// Writes a script's log in k6's format, to the destinations set by --log-output and --console-output.

import { closeSync, openSync, writeFileSync } from "node:fs";
import { checkFiles } from "../../../cli/output/output-files.ts";
import { warn } from "../../../cli/warnings.ts";
import { fileReason } from "../../../common/file-errors.ts";
import type { Io } from "../../../common/io.ts";
import { CommandLineError } from "./errors.ts";
import type { Settings } from "./settings.ts";

const LEVELS = ["debug", "info", "warning", "error"];

interface Fields {
  readonly time: string;
  readonly level: string;
  readonly msg: string;
  readonly source?: string;
  readonly agent?: string;
}

const FORMATS = {
  text: (fields) =>
    Object.entries(fields)
      .map(([name, value]) => `${name}=${/^[\w\-./@^+]+$/.test(value) ? value : JSON.stringify(value)}`)
      .join(" "),
  json: ({ level, msg, time, ...others }) => JSON.stringify({ level, msg, ...others, time }),
  raw: ({ msg }) => msg,
} as const satisfies Record<string, (fields: Fields) => string>;

type Sink = (text: string, level: string) => void;

export class K6Log implements Disposable {
  /** Writes a log line in k6's format. If undefined, lines go to the terminal in loadswarm's usual format. */
  readonly onLog: Io["onScriptLog"];
  readonly #io: Io;
  readonly #descriptors: number[] = [];

  /**
   * `inputs` lists files that the log must not overwrite. If `namesAgents` is true, each line names its agent.
   * @throws LoadswarmError USAGE
   */
  constructor(settings: Settings, inputs: readonly string[], io: Io, namesAgents = false) {
    this.#io = io;
    const format = formatOf(settings, io);
    const output = settings.text("log-output") ?? "stderr";
    const file = settings.text("console-output");
    const showsDebug = settings.flag("verbose").at(-1) === "true";
    const isPrecise = settings.isOn("log-ns-timestamps");
    if (output === "stderr" && io.stderr.isTTY === true && (format ?? file) === null && !showsDebug && !isPrecise)
      return;
    const toLog = this.#sinkOf(output, settings.sourceOf("log-output"), inputs);
    const toConsole = file === null ? toLog : this.#fileSink(file, settings.sourceOf("console-output"), inputs);
    this.onLog = ({ level: ours, text, agent }) => {
      if (ours === "debug" && !showsDebug) return;
      const level = ours === "warn" ? "warning" : ours;
      const source = sourceOf(level, text);
      const time = timeNow(isPrecise);
      const isForFile = source === "console" && file !== null;
      const fields = {
        time,
        level,
        msg: text,
        ...(isForFile ? {} : { source }),
        ...(namesAgents && agent ? { agent } : {}),
      };
      (isForFile ? toConsole : toLog)(`${FORMATS[format ?? "text"](fields)}\n`, level);
    };
  }

  [Symbol.dispose](): void {
    for (const descriptor of this.#descriptors.splice(0)) closeSync(descriptor);
  }

  #sinkOf(output: string, flag: string, inputs: readonly string[]): Sink {
    if (output === "none") return () => {};
    if (output === "stdout" || output === "stderr") return (text) => this.#io[output].write(text);
    if (output.startsWith("loki"))
      throw new CommandLineError(
        `${flag} cannot send to Loki`,
        "Write file=PATH, and let Alloy or Promtail read that.",
      );
    const [, file, lowest = "debug"] = /^file=([^,]+)(?:,level=(\w+))?$/.exec(output) ?? [];
    const from = LEVELS.indexOf({ trace: "debug", warn: "warning" }[lowest] ?? lowest);
    if (file === undefined || from < 0)
      throw new CommandLineError(`${flag} must be stderr, stdout, none or file=PATH[,level=LEVEL], but is ${output}`);
    const sink = this.#fileSink(file, flag, inputs);
    return (text, level) => LEVELS.indexOf(level) >= from && sink(text, level);
  }

  /** As in k6, a file is appended to. A failure is reported once, and the test goes on. */
  #fileSink(file: string, flag: string, inputs: readonly string[]): Sink {
    checkFiles([{ flag, file }], inputs, this.#io);
    let descriptor: number;
    try {
      this.#descriptors.push((descriptor = openSync(file, "a")));
    } catch (error) {
      throw new CommandLineError(`cannot write ${file}: ${fileReason(error, "write")}`, "", error);
    }
    let hasFailed = false;
    return (text) => {
      try {
        if (!hasFailed && this.#descriptors.length > 0) writeFileSync(descriptor, text);
      } catch (error) {
        hasFailed = true;
        warn(`the rest of the log is lost, because ${file} cannot be written: ${fileReason(error, "write")}`, this.#io);
      }
    };
  }
}

/** Returns the current time. With `isPrecise` it has nine decimals, so that log lines can be sorted by arrival. */
function timeNow(isPrecise: boolean): string {
  if (!isPrecise) return new Date().toISOString().replace(/\.\d+/, "");
  const nowMs = performance.timeOrigin + performance.now();
  const decimals = String(Math.floor((nowMs % 1) * 1e6)).padStart(6, "0");
  return new Date(nowMs).toISOString().replace("Z", `${decimals}Z`);
}

/** Reads --log-format. As in k6, an unknown format falls back to text. */
function formatOf(settings: Settings, io: Io): keyof typeof FORMATS | null {
  const name = settings.text("log-format");
  if (name === null || Object.hasOwn(FORMATS, name)) return name as keyof typeof FORMATS | null;
  warn(`${settings.sourceOf("log-format")} ${name} has no effect: the formats are text, json and raw`, io);
  return null;
}

/** Guesses k6's `source` field from the text, because a log line does not record where it came from. */
function sourceOf(level: string, text: string): string {
  if (level === "error" && text.includes("\n    at ")) return "stacktrace";
  if (level === "info" && /^(Request:\n[A-Z]+ \S+ HTTP|Response:\nHTTP)\//.test(text)) return "http-debug";
  return level === "warning" && /^(\d+ log lines? \w+ left out|this agent left out)/.test(text)
    ? "loadswarm"
    : "console";
}
