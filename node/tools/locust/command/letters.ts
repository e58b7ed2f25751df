// Exchanges a command's letters with the agents of a run: those of Locust's master, and the files that the test writes.

import type { Companion, RunSource } from "../../../cli/follow/follow.ts";
import { RunMessages } from "../../../cli/follow/messages.ts";
import { ReturnedFiles } from "../../../cli/follow/returned-files.ts";
import type { Io } from "../../../common/io.ts";
import { printable } from "../../../common/printable.ts";
import { encoded } from "../../../engine/child/run-files.ts";
import type { Letter } from "../../../engine/mailbox/mail-schema.ts";
import type { LoadedLocustfile } from "../loader/plan.ts";
import { FILE_CHANNEL } from "../plan/variables.ts";
import type { LocustMain } from "./locust-main.ts";

export class Letters {
  readonly #loaded: Pick<LoadedLocustfile, "returned" | "files">;
  readonly #note: (text: string) => void;
  #files: ReturnedFiles | null = null;

  constructor(io: Io, loaded: Pick<LoadedLocustfile, "returned" | "files"> = { files: [] }) {
    this.#loaded = loaded;
    this.#note = (text) => void io.stderr.write(`${printable(text)}\n`);
  }

  readonly sharedFiles = (hasEnded: boolean): string[] =>
    this.#loaded.returned?.acceptsLocal ? [] : (this.#files?.shared(hasEnded) ?? []);

  /** `master` is the process that acts as Locust's master, if the run has one. */
  open({ messages: source, run }: RunSource, master: LocustMain | null): Companion {
    const [{ returned, files: inputs }, note] = [this.#loaded, this.#note];
    if (source === undefined && master !== null)
      note("warning: the command that has started the run is its master, so this one has no workers");
    if (source === undefined || (master === null && returned === undefined)) return {};
    const to = { cwd: process.cwd(), run, replaces: false, beginsAlike: true, inputs, listeners: new Map(), note };
    const files = (this.#files = returned === undefined ? null : new ReturnedFiles({ ...to, root: returned.root }));
    const take = (member: string, { process, data }: Letter): void => {
      if (process !== FILE_CHANNEL) master?.send({ type: "letter", member, process, data });
      else files?.take(member, data, (reply) => messages.send(member, { process, data: encoded(reply) }));
    };
    const messages = new RunMessages(source, take, note);
    if (master !== null) master.onPost = (member, letter) => messages.send(member, letter);
    return { end: (summary) => messages.close(summary !== null).then(() => files?.write()) };
  }
}
