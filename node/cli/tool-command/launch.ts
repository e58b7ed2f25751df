// Runs a test given by a command such as `loadswarm k6`. It calls `run`, or `publish` if --to is given.

import type { Io } from "../../common/io.ts";
import type { Adaptation, Invocation } from "../invocation.ts";
import type { Destination } from "./swarm-flags.ts";

/** The tool's flags, translated into options of `run` and `publish`. */
export type Translated = Partial<Invocation<"run">["values"] & Invocation<"publish">["values"]>;

/** Resolves to the exit code. */
export async function launch(
  destination: Destination,
  source: string,
  translated: Translated,
  io: Io,
  adaptation: Adaptation = {},
): Promise<number> {
  const common = { positionals: [source], io };
  if (destination.command === "run") {
    const { command } = await import("../commands/run.ts");
    return command({ ...common, values: { ...destination.values, ...translated } }, adaptation);
  }
  const { command } = await import("../commands/publish.ts");
  return command({ ...common, values: { ...destination.values, ...translated } }, adaptation);
}
