// Builds the image without a Docker daemon and runs it under the pod's security settings. Three containers find each
// other by DNS and run a plan, one is stopped during the run, and nginx's log shows what arrived.
// Kind: real-time, because it holds guarantees to their times.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { build, CONFIG } from "../../k8s/image/build.ts";
import { type ImageConfig, unpackImage } from "../../k8s/image/oci.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { type Hit, NginxTarget } from "../chaos/nginx-log.ts";
import { Starvation } from "../chaos/starvation.ts";
import { chaosMissing } from "../chaos/testbed.ts";
import { Container, containersMissing, POD } from "../kubernetes/container.ts";
import { loadswarm } from "../support/cli.ts";
import { NameServer } from "../support/dns.ts";
import { measure } from "../support/measure.ts";
import { Netns } from "../support/netns.ts";
import { longestStallMs } from "../support/stall-detector.ts";

/** This includes 12 MB of playwright-core, because all targets of the Dockerfile have the same program. */
const MAX_BYTES = 265e6;
const RATE = 200;
const SECONDS = 12;
const STOP_AT_S = 6;
/** The agents are saturated for this long while their probes are checked. */
const SATURATED_S = 4;
/** Three containers that start at once on a busy machine may need this long. */
const START_MS = 90_000;
const PUBLISHED = "published the plan given with --publish";
/** An arrival that is later than this is dropped. */
const LATE_MS = 50;
/**
 * If the machine stalls the agents for less than this in a second, no arrival can be LATE_MS late and none may be
 * missing.
 */
const CALM_MS = 25;
/** At most this much of a second is excused by stalls, however slow the machine is. */
const MAX_EXCUSED_MS = 100;
const FIND = { encoding: "utf8", maxBuffer: 64 << 20 } as const;

const missing = chaosMissing() ?? containersMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

describe("the image", { skip }, () => {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-containers-"));
  const rootfs = join(folder, "rootfs");
  let image: ImageConfig;

  before(async () => {
    assert.equal(missing, null, "CI must have runc, a seccomp profile, and the programs that test/chaos needs");
    await build(join(folder, "image.tar"), "loadswarm:test");
    image = unpackImage(join(folder, "image.tar"), join(folder, "layout"), rootfs);
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it(`has ${MAX_BYTES / 1e6} MB at most`, () => {
    const sizeBytes = Number(execFileSync("du", ["-sb", rootfs], { encoding: "utf8" }).split("\t")[0]);
    assert.ok(sizeBytes <= MAX_BYTES, `${sizeBytes}`);
  });

  it("contains the program, its bill of materials and the compile cache, and no shell, npm, compiler or tests", () => {
    for (const file of ["app/node/main.ts", "app/sbom.cdx.json", "app/.cache", "usr/local/bin/node"]) {
      assert.ok(existsSync(join(rootfs, file)), file);
    }
    for (const file of ["bin/sh", "usr/local/bin/npm", "usr/bin/gcc", "app/test", "app/node_modules/typescript"]) {
      assert.ok(!existsSync(join(rootfs, file)), file);
    }
    const { components } = JSON.parse(readFileSync(join(rootfs, "app/sbom.cdx.json"), "utf8")) as {
      components: { name: string }[];
    };
    assert.ok(components.some(({ name }) => name === "libp2p"));
    assert.ok(!components.some(({ name }) => name === "oxlint"));
  });

  it("has no native code in the agent's layer but the bundler of scripts and the checksum of Kafka", () => {
    const files = execFileSync(
      "find",
      [join(rootfs, "app"), "-type", "f", "-not", "-path", "*/.cache/*", "-print0"],
      FIND,
    ).split("\0");
    assert.ok(files.length > 1000);
    const ELF = Buffer.from("\x7fELF");
    assert.deepEqual(
      files
        .filter((file) => file !== "" && readFileSync(file).subarray(0, 4).equals(ELF))
        .map((file) => /node_modules\/([^/]+)/.exec(file)?.[1])
        .sort(),
      ["@esbuild", "@node-rs"],
    );
  });

  it("has the same settings as the Dockerfile", () => {
    const dockerfile = readFileSync(new URL("../../Dockerfile", import.meta.url), "utf8")
      .split("\nFROM ")
      .find((stage) => /^.* AS base\n/.test(stage))!;
    const instruction = (word: string): string => new RegExp(`^${word} (.*)$`, "m").exec(dockerfile)![1]!;
    assert.equal(instruction("USER"), CONFIG.User);
    assert.deepEqual(JSON.parse(instruction("ENTRYPOINT")), CONFIG.Entrypoint);
    assert.deepEqual(JSON.parse(instruction("CMD")), CONFIG.Cmd);
    assert.equal(instruction("WORKDIR"), CONFIG.WorkingDir);
    assert.deepEqual(
      instruction("ENV").split(" "),
      CONFIG.Env.filter((each) => !each.startsWith("PATH=")),
    );
    assert.deepEqual(
      instruction("EXPOSE")
        .split(" ")
        .map((port) => `${port}/tcp`),
      Object.keys(CONFIG.ExposedPorts),
    );
    assert.deepEqual(image, CONFIG);
  });

  describe("three containers of the image", () => {
    let net: Netns;
    let nginx: NginxTarget;
    let dns: NameServer;
    let containers: Container[] = [];
    let stopped: { code: number | null; tookMs: number };
    let summary: Summary;
    let hits: readonly Hit[];
    let facts: string;
    let startMs: number;
    let starvation: Starvation;
    let probes: readonly string[];

    /** Returns the missing arrivals of each second of the run, and how many of them a stall of the machine excuses. */
    function missed(): { due: number[]; excused: number }[] {
      const came = new Set(hits.map(({ k }) => k));
      return Array.from({ length: SECONDS }, (_, second) => {
        const due = Array.from({ length: RATE }, (_, i) => RATE * second + i).filter((k) => !came.has(k));
        return { due, excused: excusedIn(startMs + 1000 * second) };
      });
    }

    /**
     * Returns how many arrivals of a second may be missing. That is none unless the stall detector or the kernel saw a
     * long enough stall.
     */
    function excusedIn(fromMs: number): number {
      const stallMs = longestStallMs(fromMs - 1000, fromMs + 1000);
      // This wait is the mean over the agents, so a single agent may have had all of it.
      const waitedMs = starvation.waitedMs(fromMs - LATE_MS, fromMs + 1000);
      const tookMs = Math.max(stallMs, containers.length * waitedMs) < CALM_MS ? 0 : Math.max(stallMs, waitedMs);
      return Math.ceil((RATE * Math.min(tookMs, MAX_EXCUSED_MS)) / 1000);
    }

    before(async () => {
      net = new Netns(3);
      nginx = await NginxTarget.start(net.outside);
      dns = await NameServer.start("loadswarm.loadswarm.svc.cluster.local", net.outside, 53);
      dns.addresses = net.hosts.map(({ ip }) => ip);
      await loadswarm("keygen", "--out", join(folder, "swarm.key"));
      execFileSync("chmod", ["0444", join(folder, "swarm.key")]);
      writeFileSync(join(folder, "resolv.conf"), `nameserver ${net.outside}\n`);
    });

    after(async () => {
      for (const container of containers) container.remove();
      await Promise.all([nginx?.stop(), dns?.stop()]);
      net?.close();
    });

    async function runTest(attempt: number): Promise<void> {
      const plan = {
        name: `containers-${attempt}`,
        target: nginx.url,
        // On a busy machine, load threads that prepare at the same time need more than the default two seconds.
        start: { minAgents: 3, delay: "5s" },
        scenarios: {
          hits: {
            executor: "constant-arrival-rate",
            rate: RATE,
            duration: `${SECONDS}s`,
            flow: [{ get: NginxTarget.path, name: "hit" }],
          },
        },
      };
      writeFileSync(join(folder, "plan.yaml"), JSON.stringify(plan));
      containers = net.hosts.map((host, i) =>
        Container.start({
          name: `loadswarm-${process.pid}-${attempt}-${i + 1}`,
          rootfs,
          image,
          host,
          folder: join(folder, `${attempt}-${i + 1}`),
          mounts: {
            "/etc/resolv.conf": join(folder, "resolv.conf"),
            "/etc/loadswarm/key/swarm.key": join(folder, "swarm.key"),
            "/etc/loadswarm/plan/plan.yaml": join(folder, "plan.yaml"),
          },
          config: { LOADSWARM_ALLOW_TARGET: net.outside, LOADSWARM_PUBLISH: "/etc/loadswarm/plan/plan.yaml" },
        }),
      );
      const run = await untilPublished();
      startMs = Date.parse(run.startsAt);
      const pids = containers.map((container) => container.pid());
      starvation = new Starvation(() => pids);
      const [first, second, third] = containers as [Container, Container, Container];
      await sleep(startMs + STOP_AT_S * 1000 - Date.now());
      stopped = await second.stop();
      await sleep(startMs + 1000 * SECONDS - Date.now());
      for (;;) {
        summary = third.ask<Summary>(`/api/v1/runs/${run.run}`);
        if (summary.state !== "running" && summary.agents.coverage === 1) break;
        await sleep(500);
      }
      hits = nginx.hits(run.run);
      starvation.stop();
      facts = first.exec("node", "-e", FACTS);
      first.exec(...healthCheck());
      probes = await probesUnderLoad(first);
      await Promise.all([first.stop(), third.stop()]);
    }

    async function untilPublished(): Promise<{ run: string; startsAt: string }> {
      const logs = () => containers.map(({ logFile }) => readFileSync(logFile, "utf8"));
      // The logs are polled first, because each API call starts a process in the container and would slow its start.
      for (const sinceMs = performance.now(); !logs().some((log) => log.includes(PUBLISHED)); await sleep(200)) {
        if (performance.now() - sinceMs > START_MS) throw new Error(logs()[0]!.slice(-4000));
      }
      for (;;) {
        const { runs } = containers[0]!.ask<{ runs: { run: string; startsAt: string | null }[] }>("/api/v1/runs");
        if (runs[0]?.startsAt) return { run: runs[0].run, startsAt: runs[0].startsAt };
      }
    }

    /** Calls the probes as a kubelet would, while two agents send as many requests as they can. */
    async function probesUnderLoad(agent: Container): Promise<string[]> {
      const all = { executor: "constant-vus", vus: 64, duration: `${SATURATED_S}s`, flow: [{ get: "/", name: "all" }] };
      const plan = { name: "saturate", target: nginx.url, scenarios: { all } };
      const { startsAt } = agent.ask<{ startsAt: string }>("/api/v1/runs", "POST", plan);
      await sleep(Date.parse(startsAt) - Date.now());
      const statuses: string[] = [];
      for (const path of ["livenessProbe", "readinessProbe", "livenessProbe", "readinessProbe"]) {
        const { httpGet, timeoutSeconds } = POD["containers"][0][path];
        const url = `http://${net.hosts[0]!.ip}:7481${httpGet.path}`;
        const response = await fetch(url, { signal: AbortSignal.timeout(1000 * timeoutSeconds) }).catch(String);
        statuses.push(typeof response === "string" ? response : String(response.status));
        await sleep((SATURATED_S * 1000) / 5);
      }
      return statuses;
    }

    it("deliver every arrival once, before, during and after one of them leaves", async () => {
      let attempts = 0;
      await measure(async (timed) => {
        await runTest(++attempts);
        assert.equal(new Set(hits.map(({ k }) => k)).size, hits.length);
        for (const [second, { due, excused }] of missed().entries()) {
          const period = { fromMs: startMs + 1000 * (second - 1), toMs: startMs + 1000 * (second + 1) };
          timed(
            () => assert.ok(due.length <= excused, `second ${second}: ${due.length} missing, ${excused} excused`),
            period,
          );
        }
      });
    });

    it("respond to their probes while their load threads are saturated", () => {
      assert.deepEqual(probes, ["200", "200", "200", "200"]);
    });

    it("pass the Dockerfile's health check, which fails without an agent", () => {
      const [node, ...args] = healthCheck();
      assert.equal(node, "node");
      assert.equal(spawnSync(process.execPath, args, { env: { LOADSWARM_HEALTH: "127.0.0.1:9" } }).status, 1);
    });

    it("run with the restrictions that the pod specifies", () => {
      const { uid, status, root, tmp, workers, range } = JSON.parse(facts) as Record<string, string>;
      assert.equal(Number(uid), POD["securityContext"].runAsUser);
      assert.match(status!, /^CapEff:\s*0+$/m);
      assert.match(status!, /^NoNewPrivs:\s*1$/m);
      assert.match(status!, /^Seccomp:\s*2$/m);
      assert.deepEqual([root, tmp], ["EROFS", "ok"]);
      assert.equal(workers, POD["containers"][0].resources.limits.cpu);
      assert.deepEqual(range!.trim().split(/\s+/), ["1024", "65535"]);
    });

    it("find each other by the name of a headless Service, and run the plan they were given, once", () => {
      assert.equal(summary.agents.planned, 3);
      assert.equal(new Set(hits.map(({ from }) => from)).size, 3);
    });

    it("exit with code 0 within the grace period when SIGTERM comes during the run", () => {
      assert.equal(stopped.code, 0);
    });

    it("lose no agent, and report what the target counted", (t) => {
      const { scheduled, started, dropped, lost } = summary.iterations;
      // An agent that stalled until its lease ended has neither started nor dropped the arrivals of that time.
      t.diagnostic(`dropped ${JSON.stringify(dropped)}, lost ${lost}`);
      assert.deepEqual([scheduled, started], [RATE * SECONDS, hits.length]);
      assert.equal(scheduled, started + Object.values(dropped).reduce((sum, count) => sum + count, 0) + lost);
      assert.equal(summary.agents.lost, 0);
    });
  });
});

/** Returns the command of the Dockerfile's health check, which fails if the agent does not respond. */
function healthCheck(): string[] {
  const dockerfile = readFileSync(new URL("../../Dockerfile", import.meta.url), "utf8");
  return JSON.parse(/^HEALTHCHECK [^\n]*\n\s*CMD (.*)$/m.exec(dockerfile)![1]!) as string[];
}

/** This script prints the restrictions that a process in the container can see. */
const FACTS = `
  const { readFileSync, writeFileSync } = require("node:fs");
  const tryWrite = (file) => { try { writeFileSync(file, ""); return "ok"; } catch (error) { return error.code; } };
  console.log(JSON.stringify({
    uid: process.getuid(),
    status: readFileSync("/proc/1/status", "utf8"),
    root: tryWrite("/app/x"),
    tmp: tryWrite("/tmp/x"),
    workers: process.env.LOADSWARM_WORKERS,
    range: readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8"),
  }));
`;
