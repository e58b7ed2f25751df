// Runs generated tests between two network namespaces, and compares every time with a packet capture. Loopback would
// hide pacing, windows and loss. The variable LOADSWARM chooses another build's main file.
//
// A seed chooses the protocol, the sizes, the network, and the generator's computing and pauses.
// Needs: tcpdump

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { VOID_MARK } from "../support/measure.ts";
import { Netns, netnsMissing } from "../support/netns.ts";
import { seedsOf } from "../support/nightly.ts";
import { isFamilyStopped } from "../support/process-family.ts";
import { MAIN } from "../support/program.ts";
import { until } from "../support/until.ts";
import { trueTimes } from "./capture.ts";
import { burstOf, caseOf, filesOf, PORTS } from "./cases.ts";
import { judge } from "./judge.ts";

const SLOW_ADDRESSES = ["10.250.0.1", "10.250.0.2"];
const RUNNING_MS = 40;
const END_MARK = "end-of-the-capture";

const missing = netnsMissing() ?? (spawnSync("tcpdump", ["--version"]).error ? "tcpdump is missing" : null);
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

async function started(net, host, file, args) {
  const child = net.spawn(host, file, args, { stdio: ["ignore", "pipe", "inherit"] });
  await once(child.stdout, "data");
  return child;
}

/** Returns the generator's device and the target's address. Without a delay the link is a veth, which has offloads. */
async function connect(net, { delayMs, loss, windowBytes, congestion }, seed) {
  const [near, far] = net.hosts;
  const link = [join(import.meta.dirname, "link.py"), far.name, delayMs, loss, seed].map(String);
  if (delayMs > 0) await started(net, near, "python3", link);
  for (const [i, host] of net.hosts.entries()) {
    const route = net.on(host, "ip", ["route", "show", "default"]).split(" rto_min")[0];
    const commands =
      delayMs > 0
        ? [
            `addr add ${SLOW_ADDRESSES[i]} dev slow0`,
            "link set slow0 up",
            `route add ${SLOW_ADDRESSES[1 - i]} dev slow0`,
          ]
        : [`route replace ${route}`];
    net.on(host, "ip", ["-batch", "-"], `${commands.join("\n")} congctl ${congestion}\n`);
    const sizes = `${windowBytes} ${windowBytes} ${windowBytes}`;
    if (windowBytes > 0) net.on(host, "sh", ["-c", `echo ${sizes} >/proc/sys/net/ipv4/tcp_rmem`]);
  }
  return delayMs > 0 ? { device: "slow0", address: SLOW_ADDRESSES[1] } : { device: "eth0", address: far.ip };
}

/** Stops all processes of the generator again and again, as a CPU limit does, once it has begun to send. */
async function pauseRegularly(child, pauseMs, hasBegun) {
  const isRunning = () => child.exitCode === null && child.signalCode === null;
  if (pauseMs === 0) return;
  while (isRunning()) {
    await sleep(RUNNING_MS);
    if (!isRunning() || !hasBegun()) continue;
    process.kill(-child.pid, "SIGSTOP");
    // A process stops only once it gets a core, which would leave less than the 50 ms that the guarantee begins at.
    while (isRunning() && !isFamilyStopped(child.pid)) await sleep(1);
    await sleep(pauseMs);
    if (isRunning()) process.kill(-child.pid, "SIGCONT");
  }
}

async function runAndCapture(net, drawn, seed, cwd) {
  const [near, far] = net.hosts;
  const read = (name) => readFileSync(join(cwd, name));
  const { device, address } = await connect(net, drawn, seed);
  const files = { ...filesOf(drawn, address), keys: "", samples: "" };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  await started(net, far, process.execPath, [join(import.meta.dirname, "target.ts"), join(cwd, "keys")]);
  const options = `-i ${device} -n -U -B 32768 -Z root --time-stamp-precision=nano -w packets ip`;
  const tcpdump = net.spawn(near, "tcpdump", options.split(" "), { cwd, stdio: ["ignore", "ignore", "pipe"] });
  await once(tcpdump.stderr, "data");
  const flags = `--workers 1 --insecure --allow-target ${address} --json -`.split(" ");
  // The pauses could otherwise cost the file one of its four users.
  if (drawn.tool === "artillery") flags.push("--late-limit", "10s");
  if (drawn.tool === "k6") flags.push("--out", "json=samples");
  const args = [process.env["LOADSWARM"] ?? MAIN, "run", Object.keys(files)[0], ...flags];
  const child = net.spawn(near, process.execPath, args, { cwd, env: PRIVATE_FOLDERS, detached: true });
  const hasBegun = () => /\n\s*\d+:/.test(readFileSync(`/proc/${tcpdump.pid}/net/tcp`, "utf8"));
  const [json, log] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    pauseRegularly(child, drawn.pauseMs, hasBegun),
  ]);
  assert.ok(json !== "", log);
  net.on(near, "bash", ["-c", `echo ${END_MARK} >/dev/udp/${address}/9`]);
  await until("the end of the capture", () => read("packets").includes(END_MARK));
  const samples = String(read("samples")).match(/.+/g) ?? [];
  return {
    truth: trueTimes(read("packets"), String(read("keys")), Object.values(PORTS)),
    summary: JSON.parse(json),
    samples: samples.map((line) => JSON.parse(line)).filter(({ type }) => type === "Point"),
    log,
  };
}

async function judgeRun(drawn, seed) {
  const { vus, ...conditions } = drawn;
  const [net, cwd] = [new Netns(2), temporaryFolder()];
  try {
    const { truth, summary, samples, log } = await runAndCapture(net, drawn, seed, cwd);
    assert.deepEqual([truth.size, summary.requests.failed], [vus.flat().length, 0], log);
    assert.equal(summary.generator.timing, "kernel");
    const { compared, faults, mayBeOfPause } = judge(conditions, truth, summary, samples);
    assert.ok(compared >= 2 * truth.size, `only ${compared} times were compared`);
    return { faults, mayBeOfPause, cwd };
  } finally {
    net.close();
  }
}

describe("the times of a run agree with a packet capture", { skip }, () => {
  const seeded = seedsOf("1-3", "1-100").map((seed) => [`seed ${seed}`, caseOf(seed), seed]);
  for (const [what, drawn, seed] of [...seeded, ["a burst of connections", burstOf(), 0]]) {
    it(`with ${what}: ${JSON.stringify({ ...drawn, vus: undefined })}`, async () => {
      let judged = await judgeRun(drawn, seed);
      // A host can wake an idle virtual core a millisecond late, which no thread can see. The second run stands.
      if (judged.mayBeOfPause) {
        console.log(`${VOID_MARK}the generator may have been paused unnoticed: ${judged.faults[0]}`);
        judged = await judgeRun(drawn, seed);
      }
      assert.ok(judged.faults.length === 0, `${judged.faults.join("\n")}\nThe capture is in ${judged.cwd}.`);
      rmSync(judged.cwd, { recursive: true });
    });
  }
});
