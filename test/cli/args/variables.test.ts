// Tests that a misspelt LOADSWARM_* variable gets a warning, and that no other variable does.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeIo, runCli } from "../fake-io.ts";

const warningsFor = async (env) => (await runCli(["keygen"], new FakeIo(env))).err;

test("an unknown variable is named with the nearest option, and without its value", async () => {
  assert.equal(
    await warningsFor({ LOADSWARM_RAET: "5", LOADSWARM_API_TOKENFILE: "x", LOADSWARM_XYZZY: "hunter2" }),
    "warning: the variable LOADSWARM_RAET is ignored; did you mean LOADSWARM_RATE?\n" +
      "warning: the variable LOADSWARM_API_TOKENFILE is ignored; did you mean LOADSWARM_API_TOKEN_FILE?\n" +
      "warning: the variable LOADSWARM_XYZZY is ignored; no command reads it\n",
  );
  assert.match(await warningsFor({ LOADSWARM_PORT: "7480" }), /LOADSWARM_PORT is ignored/);
});

test("options of other commands, loadswarm's other variables and those of a Kubernetes Service are no mistakes", async () => {
  const env = { LOADSWARM_JOIN: "a", LOADSWARM_TOKEN: "t", LOADSWARM_DEBUG: "0", LOADSWARM_PYTHON: "python3" };
  for (const service of ["LOADSWARM", "LOADSWARM_API"])
    for (const ending of [
      "SERVICE_HOST",
      "SERVICE_PORT",
      "SERVICE_PORT_API",
      "PORT",
      "PORT_7480_TCP",
      "PORT_7480_TCP_ADDR",
    ])
      env[`${service}_${ending}`] = ending === "PORT" ? "tcp://127.0.0.1:7480" : "1";
  assert.equal(await warningsFor(env), "");
});
