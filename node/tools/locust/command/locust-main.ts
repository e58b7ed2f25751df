// Holds the Python process in which Locust's own `main` reads the command line and reports the results (command.py),
// or the one that is only a master (master_job.py).

import { EXIT, LoadswarmError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import type { OwnOption } from "../../../common/locust-form.ts";
import { printable } from "../../../common/printable.ts";
import type { Letter } from "../../../engine/base/mail-schema.ts";
import { MessageProcess, type OnOutput } from "../../../engine/child/process.ts";
import type { Inspection } from "../loader/inspection.ts";
import type { MasterKind } from "../plan/types.ts";
import { errorOfFault, type Fault, pythonCommand } from "../runtime/python.ts";
import type { Options } from "./flags.ts";

/** What Locust knows when it is about to start its runner. */
export interface Started {
  readonly options: Options;
  readonly ownOptions: readonly OwnOption[];
  readonly inspection: Inspection;
}

/** `workers` is the number of processes that the present agents will start. */
export interface MasterJob {
  readonly kind: MasterKind;
  readonly workers: number;
}

type Message =
  | ({ readonly kind: "loaded" } & Started)
  | Fault
  | { readonly kind: "stop" }
  | ({ readonly kind: "post"; readonly member: string } & Letter)
  | { readonly kind: "exit"; readonly code: number };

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
  /** This is called when a listener of the file stops the runner. */
  onStop: () => void = () => {};
  /** This is called with each message of the master to a worker. */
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
      else if (message.kind === "exit") code = message.code;
      else {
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
      // Without its reports a run is of no use. Locust also ends if a listener of `init` fails.
      this.onStop();
      return code ?? EXIT.internal;
    });
    this.started = started.promise;
  }

  /** Lets `main` go on, which then opens its files and prints its tables. */
  resume(firesEvents: boolean, master: MasterJob | null): void {
    if (!this.#isResumed) this.send({ firesEvents, master });
    this.#isResumed = true;
  }

  /** A report has all results so far, so it replaces one that Locust has had no time to read. */
  send(message: Readonly<Record<string, unknown>>): void {
    this.#process.send(message, message["type"] === "report" ? "report" : undefined);
  }

  [Symbol.dispose](): void {
    void this.#process.kill("the command has ended");
  }
}
