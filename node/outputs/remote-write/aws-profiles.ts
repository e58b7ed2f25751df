// Reads the profiles in Amazon's shared files.
// https://docs.aws.amazon.com/sdkref/latest/guide/file-format.html

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { invalidConfig } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { decodeText } from "../../common/text-encoding.ts";

export type Profile = ReadonlyMap<string, string>;

/** The credentials file wins over the config file. @throws LoadswarmError CONFIG_INVALID */
export function awsProfiles(env: NodeJS.ProcessEnv): ReadonlyMap<string, Profile> {
  const home = env["HOME"] || env["USERPROFILE"];
  const profiles = new Map<string, Map<string, string>>();
  const files = [
    ["AWS_CONFIG_FILE", "config", /^(?:profile\s+|(?=default$))(\S+)$/],
    ["AWS_SHARED_CREDENTIALS_FILE", "credentials", /^(\S+)$/],
  ] as const;
  for (const [variable, usual, heading] of files) {
    let profile: Map<string, string> | null = null;
    let isNested = false;
    for (const line of textOf(env[variable] || (home && join(home, ".aws", usual))).split(/\r?\n/)) {
      const [, section] = /^\s*\[\s*(.*?)\s*\]/.exec(line) ?? [];
      const [, key, value = ""] = /^\s*(\w+)\s*=\s*(.*?)(?:\s+[#;].*|\s*)$/.exec(line) ?? [];
      if (section !== undefined) {
        const [, name] = heading.exec(section) ?? [];
        if (name !== undefined && !profiles.has(name)) profiles.set(name, new Map());
        profile = name === undefined ? null : profiles.get(name)!;
        isNested = false;
      } else if (key !== undefined && !(isNested && /^\s/.test(line))) {
        // The indented lines below a key without a value are the settings of one service.
        isNested = value === "";
        if (!isNested) profile?.set(key.toLowerCase(), value);
      }
    }
  }
  return profiles;
}

function textOf(file: string | undefined): string {
  try {
    return file ? decodeText(readFileSync(file)) : "";
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "")) return "";
    throw invalidConfig(`cannot read ${file}: ${fileReason(error, "read")}`, "make it readable, or remove it");
  }
}
