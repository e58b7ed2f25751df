// Starts a module of the package `loadswarm_locust` in the user's Python.

import { join } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { type Command, MessageProcess, type OnOutput } from "../../../engine/child/process.ts";

const PACKAGE_FOLDER = join(import.meta.dirname, "python");

export interface PythonOptions extends Pick<Command, "cwd" | "env"> {
  readonly python: string;
  /** The function `main` of this module of `loadswarm_locust` is called. It exchanges messages through pipe.py. */
  readonly module: string;
}

export function pythonCommand({ python, module, cwd, env }: PythonOptions): Command {
  const code =
    "import sys; sys.path[:] = [sys.argv.pop(), *filter(None, sys.path)]; " +
    `from loadswarm_locust.${module} import main; main()`;
  return { program: python, args: ["-u", "-c", code, PACKAGE_FOLDER], cwd, env };
}

/** Sends `input` to a new process and resolves to its first message. @throws LoadswarmError SCRIPT_FAILED */
export async function runPythonJob(
  options: PythonOptions & { readonly input: unknown; readonly timeoutMs: number; readonly onOutput?: OnOutput },
): Promise<unknown> {
  const answers: unknown[] = [];
  const job: MessageProcess = new MessageProcess(pythonCommand(options), options.onOutput, (message) => {
    answers.push(message);
    void job.kill("it has answered");
  });
  job.send(options.input);
  const timer = setTimeout(() => void job.kill(`it took more than ${options.timeoutMs / 1000} s`), options.timeoutMs);
  const why = await job.ended.finally(() => clearTimeout(timer));
  if (answers.length > 0) return answers[0];
  const hint = `Check that ${options.python} is Python 3.8 or later, and that the file runs under Locust.`;
  throw new LoadswarmError("SCRIPT_FAILED", `Python gave no result: ${why}`, hint);
}
