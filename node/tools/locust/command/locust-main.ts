// Manages the Python process that the CLI command starts. With command.py, that process runs Locust's own `main`, which
// parses the command line and reports the results. With master_job.py, it acts only as Locust's master.

import { EXIT, LoadswarmError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import type { OwnOption } from "../../../common/locust-form.ts";
import { printable } from "../../../common/printable.ts";
import { MessageProcess, type OnOutput } from "../../../engine/child/process.ts";
import type { Letter } from "../../../engine/mailbox/mail-schema.ts";
import type { Inspection } from "../loader/inspection.ts";
import type { Options } from "../loader/options.ts";
import type { MasterKind } from "../plan/types.ts";
import { errorOfFault, type Fault, pythonCommand } from "../runtime/python.ts";

/** The parsed options and a description of the locustfiles. Python sends this just before Locust starts its runner. */
export interface Started {
  readonly options: Options;
  readonly ownOptions: readonly OwnOption[];
  readonly inspection: Inspection;
}

/** Settings for Locust's master. `workers` is the total number of Python processes that the current agents will start. */
export interface MasterJob {
  readonly kind: MasterKind;
  readonly workers: number;
  /** If true, the workers get the statistics of the whole swarm for their last listeners. */
  readonly hasGate: boolean;
}

type Message =
  | ({ readonly kind: "loaded" } & Started)
  | Fault
  | { readonly kind: "stop" }
  | ({ readonly kind: "post"; readonly member: string } & Letter)
  | { readonly kind: "exit"; readonly code: number; readonly isOfErrors?: boolean };

/** Locust ends with exit code 1 if it cannot load a file. */
class CannotLoad extends LoadswarmError {
  override get exitCode(): number {
    return 1;
  }
}

export class LocustMain implements Disposable {
  /** Resolves to the exit code if Locust ends without a run, as it does for `--list` or a wrong flag. */
  readonly started: Promise<Started | number>;
  readonly exited: Promise<number>;
  /** True once Locust has exited with `--exit-code-on-error`, and not with a code that the locustfile has chosen. */
  isCodeOfErrors = false;
  /** Called when an event listener in the locustfile stops the runner. */
  onStop: () => void = () => {};
  /** Called for each message that the master sends to a worker. */
  onPost: (member: string, letter: Letter) => void = () => {};
  readonly #process: MessageProcess<Message>;
  #isResumed = false;

  constructor(python: string, { module, job }: { module: "command" | "master_job"; job: object }, io: Io) {
    const started = Promise.withResolvers<Started | number>();
    let code: number | null = null;
    const onOutput: OnOutput = (line, stream, end) => void io[stream].write(line + end);
    const command = pythonCommand({ python, module, cwd: ".", env: io.env });
    this.#process = new MessageProcess(command, onOutput, (message) => {
      if (message.kind === "loaded") started.resolve(message);
      else if (message.kind === "stop") this.onStop();
      else if (message.kind === "post") this.onPost(message.member, { process: message.process, data: message.data });
      else if (message.kind === "exit") {
        code = message.code;
        this.isCodeOfErrors = message.isOfErrors === true;
      } else {
        const { message: text, hint } = errorOfFault(message);
        if (!this.#isResumed) return started.reject(new CannotLoad("PLAN_INVALID", text, hint));
        io.stderr.write(`loadswarm: ${printable(text)}\n`);
        code = 1;
      }
    });
    this.#process.send(job);
    this.exited = this.#process.ended.then((why) => {
      const hint = `Check that ${python} is Python 3.8 or later, and that the file runs under Locust.`;
      if (code === null) started.reject(new CannotLoad("PLAN_INVALID", `Locust did not start: ${why}`, hint));
      else started.resolve(code);
      // Stop the run when Locust exits, for example after an `init` listener fails, since there would be no reports.
      this.onStop();
      return code ?? EXIT.internal;
    });
    this.started = started.promise;
  }

  /** Lets Locust's `main` continue after loading. It then opens its output files and prints its tables. */
  resume(firesEvents: boolean, master: MasterJob | null): void {
    if (!this.#isResumed) this.send({ firesEvents, master });
    this.#isResumed = true;
  }

  /** Sends a message to Python. Reports are cumulative, so a new report replaces one that Locust has not read yet. */
  send(message: Readonly<Record<string, unknown>>): void {
    this.#process.send(message, message["type"] === "report" ? "report" : undefined);
  }

  [Symbol.dispose](): void {
    void this.#process.kill("the command has ended");
  }
}
