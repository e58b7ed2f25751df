// Runs a real Prometheus as a remote write receiver, or with a configuration that scrapes.
// Needs: prometheus

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "./free-port.ts";
import { QueryApi } from "./query-api.ts";
import { until } from "./until.ts";

/**
 * Debian's Prometheus 2.42 speaks only remote write 1.0. Set `PROMETHEUS` to the path of another binary to test that
 * one.
 */
const PLACES = [process.env["PROMETHEUS"] ?? "", "/usr/bin/prometheus", "/usr/local/bin/prometheus"];
const BINARY = PLACES.find((path) => existsSync(path));

/** This is the reason why Prometheus cannot be used, or null if it can. Tests then skip, and in CI they fail. */
export const prometheusMissing =
  BINARY === undefined ? "Prometheus is not installed (apt-get install prometheus)" : null;

export class Prometheus extends QueryApi {
  readonly #folder: string;
  readonly #port: number;
  readonly #flags: readonly string[];
  #process: ChildProcess | null = null;

  private constructor(folder: string, port: number, flags: readonly string[]) {
    super(`http://127.0.0.1:${port}`);
    this.#flags = flags;
    this.#folder = folder;
    this.#port = port;
  }

  static async start({
    hasNativeHistograms = true,
    flags = [] as string[],
    config = { global: {} } as object,
  } = {}): Promise<Prometheus> {
    const folder = mkdtempSync(join(tmpdir(), "loadswarm-prometheus-"));
    writeFileSync(join(folder, "prometheus.yml"), JSON.stringify(config));
    const features = hasNativeHistograms ? ["--enable-feature=native-histograms"] : [];
    const prometheus = new Prometheus(folder, await freePort(), [...features, ...flags]);
    await prometheus.restart();
    return prometheus;
  }

  get pid(): number {
    return this.#process!.pid!;
  }

  /** Starts Prometheus again on the same port and with the same data. */
  async restart(): Promise<void> {
    const flags = [
      `--config.file=${this.#folder}/prometheus.yml`,
      `--storage.tsdb.path=${this.#folder}/data`,
      `--web.listen-address=127.0.0.1:${this.#port}`,
      "--web.enable-remote-write-receiver",
      ...this.#flags,
      "--log.level=error",
    ];
    this.#process = spawn(BINARY!, flags, { stdio: "ignore" });
    await until("Prometheus is ready", async () => {
      if (this.#process!.exitCode !== null) throw new Error("Prometheus did not start");
      const response = await fetch(`${this.url}/-/ready`).catch(() => null);
      return response?.ok;
    });
  }

  /** Kills Prometheus with SIGKILL, so that connections break and only the write-ahead log survives. */
  async kill(): Promise<void> {
    await this.#end("SIGKILL");
  }

  async stop(): Promise<void> {
    await this.#end("SIGTERM");
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#process;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once("exit", resolve));
    child.kill(signal);
    await gone;
  }
}
