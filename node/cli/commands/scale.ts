// loadswarm scale: changes the rate of a run while it is on.

import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { printable } from "../../summary/format.ts";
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
      "2 is twice what the plan says, 1 what it says, 0 a pause",
    );
  const answer = await new FailoverClient(values.to).call({
    method: "PATCH",
    path: runPath(run),
    body: JSON.stringify({ factor }),
  });
  if (answer["factor"] !== factor)
    throw new LoadswarmError("UNREACHABLE", "the agent's answer does not say what the rate is", VERSION_HINT);
  if (values.json) io.stdout.write(`${JSON.stringify(answer)}\n`);
  else {
    const from =
      typeof answer["from"] === "string" ? `from ${printable(answer["from"])} on` : "once enough agents are there";
    io.stdout.write(`${printable(run)}: ${factor} x the rate of its plan, ${from}\n`);
  }
  return EXIT.pass;
}
