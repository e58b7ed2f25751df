// Tests that credential plug-ins work as they do for kubectl, with real kubectl, a mock API server and a real agent.
// Needs: kubernetes, python

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { AgentProcesses } from "../../support/agents.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { MAIN } from "../../support/program.ts";
import { startApiServer } from "./api-server.ts";
import { pod, TO } from "./fake-cluster.ts";

const missing = ["kubectl", "python3"].find((program) => spawnSync(program, ["--help"]).error !== undefined);
const skip = missing !== undefined && !process.env.CI && `${missing} is not installed`;

const VERSION = "client.authentication.k8s.io/v1";
const CREDENTIAL = `printf '{"apiVersion":"${VERSION}","kind":"ExecCredential","status":{"token":"%s"}}' "\${token:-open}"`;
/** Runs a command at a terminal, and types the token whenever it is asked for. */
const TERMINAL = `
import os, pty, sys
def read(terminal):
    data = os.read(terminal, 4096)
    if data.endswith(b"Token: "):
        os.write(terminal, b"open\\n")
    return data
sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:], read)))
`;

describe("a credential plug-in", { skip, concurrency: 3 }, () => {
  const processes = new AgentProcesses();
  let server;
  before(async () => {
    const { apiUrl } = await processes.start({
      env: PRIVATE_FOLDERS,
      name: "only",
      join: [],
      flags: ["--workers", "1"],
    });
    server = await startApiServer(pod("a", apiUrl), "open");
  });
  after(() => processes.killAll());

  async function status(script, { atTerminal = false, cli = ["status", ...TO], ...exec } = {}) {
    const folder = temporaryFolder();
    const plugIn = { apiVersion: VERSION, command: "sh", args: ["-c", script], interactiveMode: "Never", ...exec };
    const cluster = { server: `https://127.0.0.1:${server.address().port}`, "insecure-skip-tls-verify": true };
    const config = {
      "current-context": "c",
      contexts: [{ name: "c", context: { cluster: "c", user: "u" } }],
      clusters: [{ name: "c", cluster }],
      users: [{ name: "u", user: { exec: plugIn } }],
    };
    writeFileSync(join(folder, "config"), JSON.stringify(config));
    const env = { ...PRIVATE_FOLDERS, PATH: process.env.PATH, HOME: folder, KUBECONFIG: join(folder, "config") };
    const [program, ...args] = [...(atTerminal ? ["python3", "-c", TERMINAL] : []), process.execPath, MAIN, ...cli];
    const child = spawn(program, args, { env });
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
    const [code] = await once(child, "close");
    return { code, output };
  }

  it("may take longer than a forward to a pod may", async () => {
    const { code, output } = await status(`sleep 11; ${CREDENTIAL}`);
    assert.equal(code, 0, output);
    assert.match(output, /waiting for the credential plug-in sh [^]*only/);
  });

  it("may ask the user at the terminal every time", async () => {
    const script = `printf 'Token: ' >&2; read token; [ -n "$token" ] && ${CREDENTIAL}`;
    const { code, output } = await status(script, { interactiveMode: "Always", atTerminal: true });
    assert.equal(code, 0, output);
    assert.match(output, /Token: [^]*Token: [^]*only/);
  });

  it("may ask the user while kubectl is given objects", async () => {
    const script = `printf 'Token: ' >&2; read token; [ -n "$token" ] && ${CREDENTIAL}`;
    const { output } = await status(script, { interactiveMode: "Always", atTerminal: true, cli: ["up", "k8s://load"] });
    // The server's answer shows that the reviews of the rights have reached it.
    assert.match(output, /Token: [^]*Token: [^]*you may not create serviceaccounts/);
  });

  it("that needs a terminal and has none is not taken for a fault of the network", async () => {
    const { code, output } = await status(CREDENTIAL, { interactiveMode: "Always" });
    assert.equal(code, 104, output);
    assert.match(output, /standard input is not a terminal/);
  });

  it("has its advice shown when it fails", async () => {
    const { code, output } = await status("echo 'Your session has expired. Run: cloud login' >&2; exit 255");
    assert.equal(code, 104, output);
    assert.match(output, /exit code 255\n {2}Your session has expired. Run: cloud login\n {2}Then check/);
  });

  it("has its warning shown when it succeeds", async () => {
    const { code, output } = await status(`echo 'Your password expires tomorrow' >&2; ${CREDENTIAL}`);
    assert.equal(code, 0, output);
    assert.match(output, /Your password expires tomorrow/);
  });

  it("that is not installed has its installHint shown", async () => {
    const { code, output } = await status("", { command: "cloud-plug-in", installHint: "Run: apt install cloud" });
    assert.equal(code, 104, output);
    assert.match(output, /cloud-plug-in not found\n[^]* {2}Run: apt install cloud\n/);
    assert.doesNotMatch(output, /Log in|Unhandled Error|couldn't get/);
  });
});
