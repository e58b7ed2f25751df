// Reads the file, pipe or URL that a user gave as the test. Reading is lazy, and a pipe is read only once.

import { type Stats } from "node:fs";
import { usageError } from "../../common/errors.ts";
import { exists } from "../../common/exists.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { isOnlyInYamlComments } from "../../plan/syntax/source.ts";
import { headOf, readBoundedBytes, statsOf } from "./bounded-file.ts";
import { textOf } from "./plan-file.ts";

/** Every format that the loader knows can be recognised from this many bytes at the start of the file. */
export const HEAD_BYTES = 64 * 1024;

/** Matches `localhost` or a host with a port, which curl and other tools take for a URL. */
const WITHOUT_SCHEME = /^(?:localhost|[\w.-]{2,}:\d{1,5})(?:[/?]|$)/;

const HINT = "Give the path of a plan file in YAML or JSON, or - for stdin.";

export class Input {
  /** A URL, a path, or `-` for stdin. */
  readonly name: string;
  /** The name without the credentials of a URL. */
  readonly shownName: string;
  readonly url: URL | null;
  readonly #stats: Stats | null;
  #bytes: Buffer | null | undefined;
  #text: string | undefined;

  /** @throws LoadswarmError USAGE if `name` looks like a URL but is not a valid one */
  constructor(name: string) {
    this.name = name;
    this.shownName = maskUrl(name);
    this.url = urlOf(name);
    if (WITHOUT_SCHEME.test(name) && !exists(name)) {
      const message = `${this.shownName} is neither a file nor a URL`;
      throw usageError(message, "Put http:// or https:// before it.");
    }
    this.#stats = this.url === null && name !== "-" ? statsOf(name) : null;
  }

  get isFolder(): boolean {
    return this.#stats?.isDirectory() ?? false;
  }

  /** Returns the first bytes, even if the file is too large for a plan. The buffer is empty if reading fails. */
  head(): Buffer {
    if (this.url !== null) return Buffer.alloc(0);
    try {
      const bytes = this.isFile ? headOf(this.name, HEAD_BYTES) : this.#read();
      return bytes?.subarray(0, HEAD_BYTES) ?? Buffer.alloc(0);
    } catch {
      // The error is reported later, when the whole file is read.
      return Buffer.alloc(0);
    }
  }

  /** Returns the text of a plan. @throws LoadswarmError PLAN_UNREADABLE, PLAN_TOO_LARGE */
  text(): string {
    const named = `plan ${this.shownName}`;
    return (this.#text ??= textOf(() => this.#read(), LIMITS.textBytes, HINT, named, isOnlyInYamlComments));
  }

  /**
   * Returns all bytes, or null if there are more than `maxBytes`. If `head` has already read a pipe, the size limit of
   * a plan applies instead. Throws the errors of the file system unchanged.
   */
  bytes(maxBytes: number): Buffer | null {
    if (this.#bytes === undefined) this.#bytes = readBoundedBytes(this.name, maxBytes);
    return this.#bytes;
  }

  get isFile(): boolean {
    return this.#stats?.isFile() ?? false;
  }

  #read(): Buffer | null {
    return this.bytes(LIMITS.textBytes);
  }
}

function urlOf(name: string): URL | null {
  if (!/^[a-z][a-z+]+:\/\//i.test(name)) return null;
  const url = URL.parse(name);
  if (url !== null || /^https?:/.test(name)) return url;
  const hint = "Write SCHEME://HOST:PORT/TOPIC, and percent-encode a password.";
  throw usageError("the URL is not valid", hint);
}
