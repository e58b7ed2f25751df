// Checks that the messages between a command and the processes of a run arrive in order and once, within bounds.

import assert from "node:assert/strict";
import { duplexPair } from "node:stream";
import { it } from "node:test";
import { RunMessages } from "../../../node/cli/follow/messages.ts";
import { LoadswarmError } from "../../../node/common/errors.ts";
import { MAX_MESSAGE_LENGTH, readMailRequest } from "../../../node/engine/mailbox/mail-schema.ts";
import { Mailbox } from "../../../node/engine/mailbox/mailbox.ts";
import { until } from "../../support/until.ts";

const members = async () => [{ id: "a", name: "agent" }];
/** Behind a proxy that forbids upgrades, no stream opens. */
const open = () => Promise.reject(new LoadswarmError("UNREACHABLE", "", ""));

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
  const messages = new RunMessages({ members, exchange, open }, (_, { data }) => echoed.push(data), assert.fail);
  await until("the first read", () => calls.reads > 0);
  const sent = Array.from({ length: 5000 }, (_, i) => String(i));
  for (const data of sent) messages.send("a", { process: 0, data });
  await until("all echoes", () => echoed.length >= sent.length);
  mailbox.post({ process: 0, data: "last" }, false);
  await messages.close(true);
  assert.deepEqual(echoed, [...sent, "last"]);
});

it("pushes small messages without a request, and loses none when a stream swallows some and closes", async () => {
  const mailbox = new Mailbox();
  mailbox.onLetter = (letter) => mailbox.post(letter, true);
  const [near, far] = duplexPair();
  const [echoed, sent, requests] = [[], [], []];
  let isOpen = false;
  const source = {
    members,
    async exchange(_member, request) {
      const page = await mailbox.respond({ ...request, waits: isOpen });
      requests.push(...(request.letters ?? page.letters));
      return page;
    },
    async open() {
      mailbox.connect(far);
      isOpen = true;
      return near;
    },
  };
  const messages = new RunMessages(source, (_, { data }) => echoed.push(data), assert.fail);
  const send = (...all) => all.forEach((data) => messages.send("a", { process: 0, data: sent[sent.push(data) - 1] }));
  const allEchoed = () => until("the echoes", () => echoed.length >= sent.length);
  await until("the stream", () => isOpen);
  send("a", "b");
  await new Promise(setImmediate);
  assert.deepEqual([echoed, requests], [["a", "b"], []]);

  send("c", "x".repeat(2 ** 20), "d");
  await allEchoed();
  near.write = () => true;
  send("swallowed");
  await new Promise(setImmediate);
  near.destroy();
  send("after");
  await allEchoed();
  await messages.close(true);
  assert.deepEqual(echoed, sent);
});

it("closes a stream that brings anything but the next letters, and takes nothing from it", async () => {
  const letters = [{ process: 0, data: "a" }];
  const pushes = [{ first: 1, letters, after: 0 }, { first: 0, letters }, null];
  for (const text of [...pushes.map((push) => `${JSON.stringify(push)}\n`), "{\n", "x".repeat(2 ** 19)]) {
    const mailbox = new Mailbox();
    const [near, far] = duplexPair();
    mailbox.connect(far);
    near.write(text);
    await new Promise(setImmediate);
    assert.deepEqual([mailbox.isConnected, mailbox.received], [false, 0], text.slice(0, 80));
  }
});

it("drops the oldest messages that nobody reads, and says how many", async () => {
  const mailbox = new Mailbox();
  const data = "a".repeat(MAX_MESSAGE_LENGTH);
  for (let process = 0; process < 5; process++) mailbox.post({ process, data }, true);
  const [read, notes] = [[], []];
  const source = { members, open, exchange: (_, request) => mailbox.respond(request) };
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
