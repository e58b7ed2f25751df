// Reads k6's JSON configuration file.

import { homedir } from "node:os";
import { join } from "node:path";
import { warn } from "../../../cli/warnings.ts";
import { MAX_NESTING, tooDeepAt } from "../../../common/code-limits.ts";
import { LoadswarmError, invalidConfig } from "../../../common/errors.ts";
import { fileReason } from "../../../common/file-errors.ts";
import type { Io } from "../../../common/io.ts";
import { readBounded } from "../../../loader/files/bounded-file.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";

/** The size limit for k6's configuration file. It leaves room for certificates in `tlsAuth`, its largest values. */
const MAX_CONFIG_BYTES = 16 * 1024 * 1024;

export interface ConfigFile {
  readonly file: string;
  /** The file's test options, which have the same keys as a script's `options`. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly out: readonly string[];
  /** Maps the name of an output to its settings. */
  readonly collectors: Readonly<Record<string, unknown>>;
  readonly webDashboard: boolean;
}

/** If `named` is null, reads k6's default file if it exists. @throws LoadswarmError CONFIG_INVALID */
export function readConfigFile(named: string | null, io: Pick<Io, "env" | "stderr">): ConfigFile {
  const file = named ?? defaultConfigFile(io.env);
  const invalid = (why: string, cause?: unknown): LoadswarmError =>
    invalidConfig(`${file}: ${why}`, 'k6\'s configuration is JSON, like {"vus": 10}.', cause);
  let document: unknown;
  try {
    const text = readBounded(file, MAX_CONFIG_BYTES);
    if (text === null) throw new Error("it is larger than 16 MiB");
    if (tooDeepAt(text) !== null) throw new Error(`it is nested more than ${MAX_NESTING} levels deep`);
    document = JSON.parse(text) ?? {};
  } catch (error) {
    const isAbsent =
      named === null && ["ENOENT", "ENOTDIR", "EACCES"].includes((error as { code?: string }).code ?? "");
    // Do not show the JSON parser's message, because it quotes the file, which may hold a token.
    const why = error instanceof SyntaxError ? `it is not JSON${/ \(line .*/.exec(error.message)?.[0] ?? ""}` : null;
    if (!isAbsent) throw invalid(why ?? fileReason(error, "read"), error);
    document = {};
  }
  if (typeof document !== "object" || Array.isArray(document)) throw invalid("it is not a JSON object");
  const { out, webDashboard, collectors, noArchiveUpload, ...options } = document as Record<string, unknown>;
  const outputs = out ?? [];
  if (!Array.isArray(outputs) || outputs.some((each) => typeof each !== "string"))
    throw invalid("out must be an array of text");
  if (typeof (webDashboard ?? false) !== "boolean") throw invalid("webDashboard must be true or false");
  if (noArchiveUpload === true) warn(`${file}: noArchiveUpload has no effect: it is for Grafana Cloud`, io);
  const sections = collectors ?? {};
  if (!isMap(sections) || !Object.values(sections).every((section) => isMap(section ?? {})))
    throw invalid("collectors must have an object for each output");
  if ("cloud" in sections) warn(`${file}: collectors.cloud has no effect: it is for Grafana Cloud`, io);
  return { file, options, out: outputs, collectors: sections, webDashboard: webDashboard === true };
}

export function defaultConfigFile(env: Io["env"]): string {
  return join(configFolder(env), "k6", "config.json");
}

function configFolder(env: Io["env"]): string {
  const home = env["HOME"] || homedir();
  if (process.platform === "darwin") return join(home, "Library", "Application Support");
  return env[process.platform === "win32" ? "APPDATA" : "XDG_CONFIG_HOME"] || join(home, ".config");
}
