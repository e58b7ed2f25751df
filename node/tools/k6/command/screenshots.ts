// Saves the screenshots of a run's browsers in the command's folder.

import type { FollowOptions } from "../../../cli/follow/follow.ts";
import { RunMessages } from "../../../cli/follow/messages.ts";
import { ReturnedFiles } from "../../../cli/follow/returned-files.ts";
import type { Io } from "../../../common/io.ts";
import { printable } from "../../../common/printable.ts";

export function withScreenshots(options: FollowOptions, io: Io): FollowOptions {
  const note = (text: string): void => void io.stderr.write(`${printable(text)}\n`);
  return {
    ...options,
    beside(source) {
      const other = options.beside?.(source) ?? {};
      if (source.messages === undefined) return other;
      const [cwd, { run }] = [process.cwd(), source];
      const files = new ReturnedFiles({ root: cwd, cwd, run, replaces: true, inputs: [], listeners: new Map(), note });
      const messages = new RunMessages(source.messages, (member, { data }) => files.take(member, data, () => {}), note);
      return {
        ...other,
        async end(summary) {
          await Promise.all([messages.close(summary !== null), other.end?.(summary)]);
          files.write();
        },
      };
    },
  };
}
