// Starts a module of the package `loadswarm_locust` in the user's Python.

import { join, relative } from "node:path";
import { PlacedError } from "../../../common/diagnostic.ts";
import { LoadswarmError } from "../../../common/errors.ts";
import { type Command, MessageProcess, type OnOutput } from "../../../engine/child/process.ts";

const PACKAGE_FOLDER = join(import.meta.dirname, "python");

export interface PythonOptions extends Pick<Command, "cwd" | "env"> {
  readonly python: string;
  /** The module of `loadswarm_locust` whose `main` function is called. It exchanges messages through pipe.py. */
  readonly module: string;
}

export function pythonCommand({ python, module, cwd, env }: PythonOptions): Command {
  const code =
    "import sys; sys.path[:] = [sys.argv.pop(), *filter(None, sys.path)]; " +
    `from loadswarm_locust import start; start("${module}")`;
  return { program: python, args: ["-u", "-c", code, PACKAGE_FOLDER], cwd, env };
}

export interface Fault {
  readonly kind: "failed";
  readonly message: string;
  readonly hint: string;
  readonly file?: string | null;
  readonly line?: number | null;
}

export function errorOfFault({ message, hint, file, line }: Fault): LoadswarmError {
  return file && line
    ? new PlacedError("PLAN_INVALID", { file: relative(".", file), line, column: 1 }, message, hint)
    : new LoadswarmError("PLAN_INVALID", message, hint);
}

/** Sends `input` to a new process and resolves to its first message. @throws LoadswarmError PLAN_INVALID, SCRIPT_FAILED */
export async function runPythonJob<Result extends object>(
  options: PythonOptions & { readonly input: unknown; readonly timeoutMs: number; readonly onOutput?: OnOutput },
): Promise<Result> {
  let answer = null as Result | Fault | null;
  const job: MessageProcess<Result | Fault> = new MessageProcess(
    pythonCommand(options),
    options.onOutput,
    (message) => {
      answer ??= message;
      void job.kill("it has answered");
    },
  );
  job.send(options.input);
  const timer = setTimeout(() => void job.kill(`it took more than ${options.timeoutMs / 1000} s`), options.timeoutMs);
  const why = await job.ended.finally(() => clearTimeout(timer));
  if (answer !== null && "kind" in answer) throw errorOfFault(answer as Fault);
  if (answer !== null) return answer;
  const hint = `Check that ${options.python} is Python 3.8 or later, and that the file runs under Locust.`;
  throw new LoadswarmError("SCRIPT_FAILED", `Python gave no result: ${why}`, hint);
}
