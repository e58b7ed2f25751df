// Checks the streams of messages that a command opens through the API of one agent to the mailbox of any.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { it } from "node:test";
import { startAgent } from "../../node/api/start.ts";
import { swarmSource } from "../../node/cli/follow/swarm-source.ts";
import { hostPort } from "../../node/cli/local/start-agent.ts";
import { FailoverClient } from "../../node/client/failover.ts";
import { MailSide } from "../../node/engine/mailbox/mail-side.ts";
import { Mailbox } from "../../node/engine/mailbox/mailbox.ts";
import "../../node/tools/table.ts";
import { configOf } from "../agent/support.ts";
import { temporaryFolder } from "../support/cli.ts";
import { until } from "../support/until.ts";

const [FULL, VIEWER] = ["f".repeat(32), "v".repeat(32)];

it("carries messages without requests, for the first command with a full token, until the agent leaves", async (t) => {
  const apiTokenFile = join(temporaryFolder(), "tokens");
  writeFileSync(apiTokenFile, `ci ${FULL}\nviewer ${VIEWER} read-only\n`);
  const config = { ...configOf(), listen: "127.0.0.1:0", logLevel: "silent" };
  const entry = await startAgent({ ...config, api: "127.0.0.1:0", apiTokenFile });
  const other = await startAgent({ ...config, api: null, join: [hostPort(entry.agent.addresses[0])] });
  t.after(() => Promise.all([entry.leave(), other.leave()]));
  await until("two members", () => [entry, other].every(({ agent }) => agent.members().length === 2));
  const open = (token, member, follower = "first") =>
    swarmSource(new FailoverClient([entry.apiUrl], { token }), "all").messages.open(member, follower);

  const sides = [];
  for (const { agent } of [entry, other]) {
    const [mailbox, side, echoed] = [new Mailbox(), new MailSide(), []];
    agent.messages.mailboxOf = () => mailbox;
    mailbox.onLetter = (letter) => mailbox.post(letter, true);
    side.onLetter = ({ data }) => echoed.push(data);
    for (const token of [null, VIEWER]) await assert.rejects(open(token, agent.member), { code: "UNREACHABLE" });
    side.connect(await open(FULL, agent.member));
    for (const data of ["a", "b".repeat(100_000)]) side.post({ process: 0, data }, true);
    await until("the echoes", () => echoed.length === 2);
    assert.deepEqual(echoed, ["a", "b".repeat(100_000)]);
    sides.push(side);
  }
  await assert.rejects(open(FULL, entry.agent.member, "second"), { code: "UNREACHABLE" });

  const headers = { authorization: `Bearer ${FULL}`, connection: "upgrade", upgrade: "h2c" };
  const [response] = await once(request(`${entry.apiUrl}/api/v1/members`, { headers }).end(), "response");
  assert.equal(response.resume().statusCode, 200);
  await entry.leave();
  await until("the streams to close", () => sides.every((side) => !side.isConnected));
});
