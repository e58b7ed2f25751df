// Defines the parts of the process that a command may use, so that tests can replace them.

import type { Writable } from "node:stream";
import { isatty } from "node:tty";
import { ignoresHangups } from "./hangup.ts";

interface Stream extends NodeJS.WritableStream {
  readonly isTTY?: boolean;
  /** On a terminal, these are its height and its width. */
  readonly rows?: number;
  readonly columns?: number;
  /** This is the file descriptor, which a stream in memory does not have. */
  readonly fd?: number;
}

export type Interrupt = (typeof INTERRUPTS)[number];

export interface Io {
  readonly stdout: Stream;
  readonly stderr: Stream;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * Calls the listener on SIGINT, SIGTERM and SIGHUP instead of ending the process. A signal that repeats immediately
   * counts once, and SIGHUP does not count under `nohup`. Returns a function that removes the listener.
   */
  onInterrupt(listener: (signal: Interrupt) => void): () => void;
  /** Asks the user a question. The answer is empty if the user cancels. `ask` is absent without a terminal. */
  readonly ask?: ((question: string) => Promise<string>) | undefined;
  /**
   * Sends a fatal error to the parent process, if our Node library started this process. If it returns false, the
   * caller must print the error.
   */
  readonly sendError?: ((message: string) => boolean) | undefined;
  /** Receives the lines that a user's script logs before or after its run. Without this, they go to stderr. */
  readonly onScriptLog?: ((line: ScriptLogLine) => void) | undefined;
}

export interface ScriptLogLine {
  readonly level: string;
  readonly text: string;
  /** The name of the agent that logged the line. It is empty or absent for this process. */
  readonly agent?: string;
}

/** These signals come from Ctrl-C, from `kill`, and from closing the terminal. */
const INTERRUPTS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Signals within this interval count as one. Under npm, a Ctrl-C arrives twice about 10 ms apart: from the terminal and
 * from npm.
 */
const DUPLICATE_SIGNAL_MS = 300;

export function processIo(): Io {
  // Our Node library sets this variable. Delete it so that child agents, which also use IPC, do not inherit it.
  const isCalledByLibrary = process.env["LOADSWARM_LIBRARY"] === "1";
  delete process.env["LOADSWARM_LIBRARY"];
  return {
    sendError: isCalledByLibrary
      ? (error) => {
          if (!process.connected) return false;
          process.send!({ error });
          return true;
        }
      : undefined,
    stdout: process.stdout,
    stderr: process.stderr,
    env: process.env,
    ask: isatty(0) && isatty(2) && !process.env["CI"] ? ask : undefined,
    onInterrupt(listener) {
      let lastSignalMs = Number.NEGATIVE_INFINITY;
      const onSignal = (signal: Interrupt): void => {
        if (signal === "SIGHUP" && ignoresHangups()) return;
        if (performance.now() - lastSignalMs < DUPLICATE_SIGNAL_MS) return;
        lastSignalMs = performance.now();
        listener(signal);
      };
      for (const signal of INTERRUPTS) process.on(signal, onSignal);
      return () => {
        const undo = (): void => {
          for (const signal of INTERRUPTS) process.off(signal, onSignal);
        };
        // Keep the handlers until no duplicate signal can arrive. Without a handler, the duplicate would kill a command
        // that is exiting cleanly.
        const remainingMs = lastSignalMs + DUPLICATE_SIGNAL_MS - performance.now();
        if (remainingMs > 0) setTimeout(undo, remainingMs).unref();
        else undo();
      };
    },
  };
}

/** Resolves once the stream has passed on all that was written to it, or its reader has gone. */
export async function flushed(stream: Writable): Promise<void> {
  if (stream.writableLength > 0) await new Promise((resolve) => stream.write("", resolve));
}

async function ask(question: string): Promise<string> {
  const { createInterface } = await import("node:readline/promises");
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  // The promise of `question` rejects when the user presses Ctrl-C or Ctrl-D.
  return terminal
    .question(question)
    .catch(() => "")
    .finally(() => terminal.close());
}

/** Returns true if the stream is a terminal and the user has not set NO_COLOR (https://no-color.org). */
export function wantsColour(stream: { readonly isTTY?: boolean }, env: Io["env"]): boolean {
  return stream.isTTY === true && !env["NO_COLOR"];
}
