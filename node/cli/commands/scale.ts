// `loadswarm scale` changes the rate or the users of an active run.

import { runPath, unexpectedResponse } from "../../client/client.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";

export async function command({ values, positionals, io }: Invocation<"scale">): Promise<number> {
  const [run = ""] = positionals;
  const given = (["factor", "vus", "rate"] as const).filter((name) => values[name] !== null);
  // The flags --vus and --rate take precedence over the variable LOADSWARM_FACTOR.
  const [name, other] = given.length > 1 && io.env["LOADSWARM_FACTOR"] ? given.slice(1) : given;
  if (name === undefined || other !== undefined) {
    const hint = "--factor 2 doubles the planned load, 1 restores it, and 0 pauses the run.";
    throw usageError("scale needs --factor F, --vus N or --rate R, and only one of them", hint);
  }
  const spawnRate = values["spawn-rate"];
  if (spawnRate !== null && name !== "vus")
    throw usageError("--spawn-rate needs --vus", "--vus 100 --spawn-rate 5 ramps to 100 VUs and holds them.");
  const response = await clientOf(values, io).call({
    method: "PATCH",
    path: runPath(run),
    body: JSON.stringify({ [name]: values[name], ...(spawnRate !== null && { spawnRate }) }),
  });
  const { factor } = response;
  if (name === "factor" ? factor !== values.factor : typeof factor !== "number")
    throw unexpectedResponse("the agent's response does not confirm the new rate");
  if (values.json) io.stdout.write(`${JSON.stringify(response)}\n`);
  else {
    const from =
      typeof response["from"] === "string"
        ? `starting at ${printable(response["from"])}`
        : "from its start, which it is still waiting for";
    const levels = {
      factor: `${factor} x the rate of its plan`,
      vus: `${values.vus} VUs${spawnRate === null ? "" : `, at ${spawnRate} per second`}`,
      rate: `${values.rate} iterations per second`,
    };
    io.stdout.write(`${printable(run)}: ${levels[name]}, ${from}\n`);
  }
  return EXIT.pass;
}
