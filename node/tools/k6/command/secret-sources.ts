// Turns k6's secret sources into the forms that agents read: a folder with one file per secret, and for a source of
// the type `url` an option of the plan.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileReason } from "../../../common/file-errors.ts";
import { readBounded } from "../../../loader/files/bounded-file.ts";
import { HEADER_PREFIX, type UrlSettings } from "../plan/url-sources.ts";
import { fileNameOfSecret } from "../runtime/modules/secret-names.ts";
import { CommandLineError } from "./errors.ts";
import { urlSourceOf } from "./url-source.ts";

/** The size is limited because every load thread gets a copy of all secrets. */
const MAX_SOURCE_BYTES = 1024 * 1024;

export interface SecretSource {
  readonly name: string;
  readonly isDefault: boolean;
  readonly secrets: readonly (readonly [key: string, value: string])[];
  /** Set for the type `url`, whose `secrets` are its headers. */
  readonly url?: UrlSettings;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** @throws CommandLineError */
export function sourcesOf(written: readonly string[], env: Environment): SecretSource[] {
  const sources = written.map((each) => sourceOf(each, env));
  const twice = sources.find(({ name }, i) => sources.findIndex((other) => other.name === name) !== i);
  if (twice !== undefined)
    throw new CommandLineError(`two secret sources have the name ${twice.name}`, "Add name=NAME to one of them.");
  if (sources.filter(({ isDefault }) => isDefault).length > 1)
    throw new CommandLineError("only one secret source can be the default");
  return sources.map((source) => ({ ...source, isDefault: source.isDefault || sources.length === 1 }));
}

/** Only the owner can read the folder, and it is deleted when the process exits. @throws CommandLineError */
export function secretsFolder(sources: readonly SecretSource[]): string {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-secrets-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  for (const { name, isDefault, secrets } of sources) {
    for (const [key, value] of secrets) {
      const names = [fileNameOfSecret(key, name), ...(isDefault ? [fileNameOfSecret(key)] : [])];
      try {
        for (const file of names) writeFileSync(join(folder, file), value, { mode: 0o600 });
      } catch (error) {
        throw new CommandLineError(`a secret of ${name} cannot be stored: ${fileReason(error, "write")}`);
      }
    }
  }
  return folder;
}

/** Parses one --secret-source. Errors never quote the input, because it may contain a secret. */
function sourceOf(written: string, env: Environment): SecretSource {
  const [type = "", rest = ""] = written.split(/=(.*)/s);
  const items = rest.split(",");
  const name = items.findLast((item) => item.startsWith("name="))?.slice("name=".length) || type;
  const own = items.filter((item) => item !== "default" && item !== "" && !item.startsWith("name="));
  const isDefault = items.includes("default");
  if (type === "url") {
    const { settings, headers } = urlSourceOf(own, env);
    return { name, isDefault, url: settings, secrets: headers.map(([key, value]) => [HEADER_PREFIX + key, value]) };
  }
  if (type !== "file" && type !== "mock") {
    const hint = "Write --secret-source file=PATH, where each line of the file is KEY=VALUE.";
    throw new CommandLineError(`the secret source ${/^\w{1,12}$/.test(type) ? type : "given"} is not available`, hint);
  }
  const lines = type === "mock" ? own : linesOf(own.at(-1)?.replace(/^filename=/, "") ?? "");
  const secrets = lines.flatMap((line, i) => {
    const [key = "", value] = line.split(/=(.*)/s);
    if (line.trim() === "") return [];
    if (key !== "" && value !== undefined) return [[key, value] as const];
    throw new CommandLineError(
      `${type === "mock" ? "item" : "line"} ${i + 1} of the secret source ${name} is not KEY=VALUE`,
    );
  });
  return { name, isDefault, secrets };
}

function linesOf(file: string): string[] {
  try {
    const text = readBounded(file, MAX_SOURCE_BYTES);
    if (text === null) throw new Error("it is larger than 1 MiB");
    return text.split(/\r\n?|\n/);
  } catch (error) {
    throw new CommandLineError(`the secret source ${file} cannot be read: ${fileReason(error, "read")}`, "", error);
  }
}
