// Implements a fake `Io` for tests, which records output and simulates Ctrl-C.

import { Writable } from "node:stream";
import { cli } from "../../node/cli/cli.ts";
import type { Interrupt, Io } from "../../node/common/io.ts";
import "../../node/tools/table.ts";
import { PRIVATE_FOLDERS } from "../support/cli.ts";

class Memory extends Writable {
  text = "";

  override _write(chunk: unknown, _encoding: string, done: () => void): void {
    this.text += String(chunk);
    done();
  }
}

export class FakeIo implements Io {
  readonly stdout = new Memory();
  readonly stderr = new Memory();
  readonly env: Record<string, string | undefined>;
  readonly #listeners = new Set<(signal: Interrupt) => void>();

  constructor(env: Record<string, string | undefined> = {}) {
    // A local run keeps its failures in the state folder, which must not be the developer's.
    this.env = "HOME" in env ? env : { XDG_STATE_HOME: PRIVATE_FOLDERS.XDG_STATE_HOME, ...env };
  }

  onInterrupt(listener: (signal: Interrupt) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  interrupt(signal: Interrupt = "SIGINT"): void {
    for (const listener of this.#listeners) listener(signal);
  }
}

export interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs a command line and returns its exit code and output. */
export async function runCli(argv: readonly string[], io: FakeIo = new FakeIo()): Promise<Outcome> {
  const code = await cli(argv, io);
  return { code, out: io.stdout.text, err: io.stderr.text };
}
