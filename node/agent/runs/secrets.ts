// Reads secrets from a directory with one file for each, which is how Kubernetes mounts a Secret.

import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { LoadswarmError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { decodeText } from "../../common/text-encoding.ts";

/** A Kubernetes Secret has at most this size, and every load thread gets its own copy of a secret. */
const MAX_SECRET_BYTES = 1024 * 1024;

export type Secrets = Readonly<Record<string, string>>;

/** Reads the secrets with these names. Throws CONFIG_INVALID, whose message never holds any part of a secret. */
export async function readSecrets(directory: string | null, names: readonly string[]): Promise<Secrets> {
  if (names.length === 0) return {};
  if (directory === null)
    throw missing(`it lacks the secret "${names[0]}", because it was started without --secrets-dir`);
  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await readSecret(directory, name)])));
}

/**
 * Lists the secrets. Kubernetes keeps the real files in a hidden folder and links each name to it, so links are followed
 * and entries that begin with a dot are left out. Throws CONFIG_INVALID.
 */
export async function listSecrets(directory: string | null): Promise<string[]> {
  if (directory === null) return [];
  const entries = await readdir(directory).catch((cause: unknown) => {
    throw missing(`its --secrets-dir cannot be read: ${fileReason(cause, "read")}`);
  });
  const names: string[] = [];
  for (const name of entries.filter((entry) => !entry.startsWith("."))) {
    // A link leads nowhere for a moment while Kubernetes removes its key.
    const found = await stat(join(directory, name)).catch(() => null);
    if (found?.isFile() === true) names.push(name);
  }
  return names;
}

async function readSecret(directory: string, name: string): Promise<string> {
  try {
    if (/^\.|[/\\]/.test(name)) throw new Error("that is not the name of a secret");
    const path = join(directory, name);
    const found = await stat(path);
    if (!found.isFile()) throw new Error("it is not a file");
    if (found.size > MAX_SECRET_BYTES) throw new Error("it is larger than 1 MiB");
    // `echo` and editors end a file with a line break, which no header may contain.
    return decodeText(await readFile(path)).replace(/\r?\n$/, "");
  } catch (cause) {
    throw missing(`it cannot read the secret "${name}" in its --secrets-dir: ${fileReason(cause, "read")}`);
  }
}

function missing(message: string): LoadswarmError {
  return new LoadswarmError("CONFIG_INVALID", message, "give every agent a --secrets-dir with a file for each secret");
}
