// `loadswarm status` lists the members and the runs of a swarm.

import { EXIT } from "../../common/errors.ts";
import { percent, trim } from "../../summary/format.ts";
import { type Call, fetchMembers, fetchRuns } from "../client/client.ts";
import { FailoverClient } from "../client/failover.ts";
import type { Invocation } from "../invocation.ts";
import { textTable } from "../output/text-table.ts";

export async function command({ values, io }: Invocation<"status">): Promise<number> {
  const client = new FailoverClient(values.to);
  const caller = (request: Call) => client.call(request);
  const swarm = await fetchMembers(caller);
  const runs = await fetchRuns(caller);
  if (values.json) {
    io.stdout.write(`${JSON.stringify({ ...swarm, runs }, null, 2)}\n`);
    return EXIT.pass;
  }
  const members = swarm.members.map(({ id, name, zone, state, weight, share, api }) => [
    `${id === swarm.self ? "*" : " "} ${name}`,
    zone || "-",
    state,
    trim(weight),
    percent(share),
    api || "-",
    id,
  ]);
  io.stdout.write(textTable(["  NAME", "ZONE", "STATE", "WEIGHT", "SHARE", "API", "ID"], members));
  io.stdout.write("\n");
  if (runs.length === 0) io.stdout.write("no runs\n");
  else {
    const rows = runs.map(({ run, plan, state, startsAt, factor }) => [
      run,
      plan,
      state,
      startsAt ?? "-",
      factor === 1 ? "-" : `${factor} x`,
    ]);
    io.stdout.write(textTable(["RUN", "PLAN", "STATE", "STARTS", "SCALED"], rows));
  }
  return EXIT.pass;
}
