// Reads secrets from a directory with one file for each, which is how Kubernetes mounts a Secret.

import { readdir, readFile, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { LoadswarmError, invalidConfig } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { decodeText } from "../../common/text-encoding.ts";

/** The size limit of a Kubernetes Secret. A limit is needed because every load thread gets a copy of each secret. */
const MAX_SECRET_BYTES = 1024 * 1024;

export type Secrets = Readonly<Record<string, string>>;

/** Reads the secrets in `--secrets-dir`. The methods throw CONFIG_INVALID, and never put a secret in the message. */
export class SecretsDirectory {
  readonly #directory: string | null;
  readonly #ownKeyFiles: readonly string[];

  /** Files in `ownKeyFiles` are never returned as secrets, or a plan could send the agent's keys to its target. */
  constructor(directory: string | null, ownKeyFiles: readonly string[]) {
    this.#directory = directory;
    this.#ownKeyFiles = ownKeyFiles;
  }

  async read(names: readonly string[]): Promise<Secrets> {
    return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await this.#readOne(name)])));
  }

  /**
   * Lists the secrets. Kubernetes keeps the real files in a hidden folder and links each name to it, so links are
   * followed and entries that begin with a dot are left out.
   */
  async list(): Promise<string[]> {
    if (this.#directory === null) return [];
    const entries = await readdir(this.#directory).catch((cause: unknown) => {
      throw missing(`its --secrets-dir cannot be read: ${fileReason(cause, "read")}`);
    });
    const names: string[] = [];
    for (const name of entries.filter((entry) => !entry.startsWith("."))) {
      const path = join(this.#directory, name);
      // Ignore dangling links, which exist briefly while Kubernetes removes a key from the Secret.
      const found = await stat(path).catch(() => null);
      if (found?.isFile() === true && !(await this.#isOwnKey(path))) names.push(name);
    }
    return names;
  }

  async #readOne(name: string): Promise<string> {
    if (this.#directory === null)
      throw missing(`it lacks the secret "${name}", because it was started without --secrets-dir`);
    try {
      if (/^\.|[/\\]/.test(name)) throw new Error("that is not the name of a secret");
      const path = join(this.#directory, name);
      const found = await stat(path);
      if (!found.isFile()) throw new Error("it is not a file");
      if (found.size > MAX_SECRET_BYTES) throw new Error("it is larger than 1 MiB");
      if (await this.#isOwnKey(path)) throw new Error("it holds the agent's own credentials");
      // Strip the final line break that `echo` and editors add, because it is invalid in an HTTP header. Keep trailing
      // spaces, which may be part of a password.
      const text = decodeText(await readFile(path));
      const content = text.trimEnd();
      return content + text.slice(content.length).split(/[\r\n]/, 1)[0];
    } catch (cause) {
      throw missing(`it cannot read the secret "${name}" in its --secrets-dir: ${fileReason(cause, "read")}`);
    }
  }

  async #isOwnKey(path: string): Promise<boolean> {
    const [real, ...own] = await Promise.all(
      [path, ...this.#ownKeyFiles].map((file) => realpath(file).catch(() => file)),
    );
    return own.includes(real!);
  }
}

function missing(message: string): LoadswarmError {
  return invalidConfig(message, "give every agent a --secrets-dir with a file for each secret");
}
