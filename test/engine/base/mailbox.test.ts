// Checks that the messages between a command and the processes of a run arrive in order and once, within bounds.

import assert from "node:assert/strict";
import { it } from "node:test";
import { RunMessages } from "../../../node/cli/follow/messages.ts";
import { LoadswarmError } from "../../../node/common/errors.ts";
import { readMailRequest } from "../../../node/engine/base/mail-schema.ts";
import { Mailbox, MAX_MESSAGE_LENGTH } from "../../../node/engine/base/mailbox.ts";
import { until } from "../../support/until.ts";

const members = async () => [{ id: "a", name: "agent" }];

it("delivers each message once and in order, although responses are lost", async () => {
  const mailbox = new Mailbox();
  mailbox.onLetter = (letter) => mailbox.post(letter, true);
  const calls = { reads: 0, deliveries: 0 };
  async function exchange(_member, request) {
    const page = await mailbox.respond(request);
    if (calls["letters" in request ? "deliveries" : "reads"]++ % 3 === 0)
      throw new LoadswarmError("UNREACHABLE", "", "");
    return page;
  }
  const echoed = [];
  const messages = new RunMessages({ members, exchange }, (_, { data }) => echoed.push(data), assert.fail);
  await until("the first read", () => calls.reads > 0);
  const sent = Array.from({ length: 5000 }, (_, i) => String(i));
  for (const data of sent) messages.send("a", { process: 0, data });
  await until("all echoes", () => echoed.length >= sent.length);
  mailbox.post({ process: 0, data: "last" }, false);
  await messages.close(true);
  assert.deepEqual(echoed, [...sent, "last"]);
});

it("drops the oldest messages that nobody reads, and says how many", async () => {
  const mailbox = new Mailbox();
  const data = "a".repeat(MAX_MESSAGE_LENGTH);
  for (let process = 0; process < 5; process++) mailbox.post({ process, data }, true);
  const [read, notes] = [[], []];
  const source = { members, exchange: (_, request) => mailbox.respond(request) };
  const messages = new RunMessages(
    source,
    (_, { process }) => read.push(process),
    (text) => notes.push(text),
  );
  await until("two messages", () => read.length === 2);
  await messages.close(true);
  assert.deepEqual(read, [3, 4]);
  assert.match(notes.join(), /3 messages of agent were dropped/);
});

it("serves only the first command, and refuses what is no message", async () => {
  const mailbox = new Mailbox();
  await mailbox.respond({ follower: "first", after: 0, waits: false });
  await assert.rejects(mailbox.respond({ follower: "second", first: 0, letters: [] }), { code: "RUN_FIXED" });
  for (const letters of [null, [{ process: -1, data: "" }], [{ process: 0, data: "no base64" }], [{ process: 0 }]])
    assert.throws(() => readMailRequest({ follower: "first", first: 0, letters }), { code: "USAGE" });
});
