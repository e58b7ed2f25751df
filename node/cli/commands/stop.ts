// `loadswarm stop` stops one run, or all runs, on every agent.

import { runPath, unexpectedResponse } from "../../client/client.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";

export async function command({ values, positionals, io }: Invocation<"stop">): Promise<number> {
  const [run] = positionals;
  if ((run === undefined) !== values.all) {
    throw usageError("stop needs either a run or --all", "See the runs: loadswarm status");
  }
  const path = run === undefined ? "/api/v1/stop" : `${runPath(run)}/stop`;
  const response = await clientOf(values, io).call({ method: "POST", path });
  if (!Array.isArray(response["stopped"])) {
    throw unexpectedResponse("the agent's response does not list the stopped runs");
  }
  if (values.json) io.stdout.write(`${JSON.stringify(response)}\n`);
  else {
    const stopped = response["stopped"].map(String);
    const nothing = run === undefined ? "nothing was running" : `${run} had already ended`;
    io.stdout.write(`${printable(stopped.length === 0 ? nothing : `stopped ${stopped.join(", ")}`)}\n`);
  }
  return EXIT.pass;
}
