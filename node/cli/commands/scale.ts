// `loadswarm scale` changes the rate of an active run.

import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import { runPath, VERSION_HINT } from "../client/client.ts";
import { FailoverClient } from "../client/failover.ts";
import type { Invocation } from "../invocation.ts";

export async function command({ values, positionals, io }: Invocation<"scale">): Promise<number> {
  const [run = ""] = positionals;
  const { factor } = values;
  if (factor === null)
    throw new LoadswarmError(
      "USAGE",
      "scale needs --factor F",
      "2 doubles the planned rate, 1 restores it, and 0 pauses the run.",
    );
  const response = await new FailoverClient(values.to).call({
    method: "PATCH",
    path: runPath(run),
    body: JSON.stringify({ factor }),
  });
  if (response["factor"] !== factor)
    throw new LoadswarmError("UNREACHABLE", "the agent's response does not confirm the new rate", VERSION_HINT);
  if (values.json) io.stdout.write(`${JSON.stringify(response)}\n`);
  else {
    const from =
      typeof response["from"] === "string"
        ? `starting at ${printable(response["from"])}`
        : "once enough agents have joined";
    io.stdout.write(`${printable(run)}: ${factor} x the rate of its plan, ${from}\n`);
  }
  return EXIT.pass;
}
