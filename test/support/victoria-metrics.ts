// Runs a real VictoriaMetrics as a receiver that supports neither native histograms nor remote write 2.0.
// Needs: victoria-metrics

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "./free-port.ts";
import { QueryApi, type Result } from "./query-api.ts";
import { until } from "./until.ts";

const BINARY = ["/usr/bin/victoria-metrics", "/usr/local/bin/victoria-metrics"].find((path) => existsSync(path));

/** This is the reason why VictoriaMetrics cannot be used, or null if it can. Tests then skip, and in CI they fail. */
export const victoriaMetricsMissing =
  BINARY === undefined ? "VictoriaMetrics is not installed (apt-get install victoria-metrics)" : null;

export class VictoriaMetrics extends QueryApi {
  readonly #folder: string;
  readonly #process: ChildProcess;

  private constructor(folder: string, port: number, process: ChildProcess) {
    super(`http://127.0.0.1:${port}`);
    this.#folder = folder;
    this.#process = process;
  }

  static async start(): Promise<VictoriaMetrics> {
    const folder = mkdtempSync(join(tmpdir(), "loadswarm-victoria-metrics-"));
    const port = await freePort();
    const listen = [`-httpListenAddr=127.0.0.1:${port}`, `-storageDataPath=${folder}`, "-loggerLevel=ERROR"];
    // By default VictoriaMetrics hides the last half minute from queries and rounds their times.
    const fresh = ["-search.latencyOffset=0s", "-search.disableCache", "-memory.allowedBytes=64MiB"];
    const child = spawn(BINARY!, [...listen, ...fresh], { stdio: "ignore" });
    const victoria = new VictoriaMetrics(folder, port, child);
    await until("VictoriaMetrics is ready", async () => {
      if (child.exitCode !== null) throw new Error("VictoriaMetrics did not start");
      const response = await fetch(`${victoria.url}/health`).catch(() => null);
      return response?.ok;
    });
    return victoria;
  }

  async stop(): Promise<void> {
    const gone = new Promise((resolve) => this.#process.once("exit", resolve));
    if (this.#process.kill("SIGKILL")) await gone;
    rmSync(this.#folder, { recursive: true, force: true });
  }

  override async query(query: string, at: number | null = null): Promise<Result[]> {
    // Queries do not see the samples of the last second until they are flushed.
    await fetch(`${this.url}/internal/force_flush`);
    return super.query(query, at);
  }
}
