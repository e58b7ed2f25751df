// Runs a real Prometheus as a remote write receiver, or with a configuration that scrapes.
// Needs: prometheus

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "./free-port.ts";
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

export type Bucket = readonly [rule: number, low: string, high: string, count: string];

export interface Result {
  readonly metric: Readonly<Record<string, string>>;
  /** A sample is a time in seconds since the epoch and a value. A native histogram has no such sample. */
  readonly value?: readonly [number, string];
  readonly values?: readonly (readonly [number, string])[];
  /** An instant query returns a native histogram in this field. */
  readonly histogram?: readonly [number, { readonly sum: string; readonly buckets?: readonly Bucket[] }];
  /** A range query returns native histograms in this field. */
  readonly histograms?: readonly unknown[];
}

export class Prometheus {
  readonly url: string;
  readonly #folder: string;
  readonly #port: number;
  readonly #flags: readonly string[];
  #process: ChildProcess | null = null;

  private constructor(folder: string, port: number, flags: readonly string[]) {
    this.#flags = flags;
    this.#folder = folder;
    this.#port = port;
    this.url = `http://127.0.0.1:${port}`;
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

  /**
   * Runs an instant query at `at` in seconds since the epoch, or now. It throws Prometheus's error message on failure.
   */
  async query(query: string, at: number | null = null): Promise<Result[]> {
    return this.#request("query", { query, ...(at === null ? {} : { time: String(at) }) });
  }

  async range(query: string, start: number, end: number, step: number): Promise<Result[]> {
    return this.#request("query_range", { query, start: String(start), end: String(end), step: String(step) });
  }

  async labelValues(label: string, selector: string, start: number, end: number): Promise<string[]> {
    const parameters = new URLSearchParams({ "match[]": selector, start: String(start), end: String(end) });
    const response = await fetch(`${this.url}/api/v1/label/${label}/values?${parameters}`);
    return ((await response.json()) as { data: string[] }).data;
  }

  /** Runs a query whose result is one number, and returns NaN if the result is empty. */
  async number(query: string, at: number | null = null): Promise<number> {
    const [first] = await this.query(query, at);
    return Number(first?.value?.[1] ?? Number.NaN);
  }

  async #request(path: string, parameters: Record<string, string>): Promise<Result[]> {
    const response = await fetch(`${this.url}/api/v1/${path}`, {
      method: "POST",
      body: new URLSearchParams(parameters),
    });
    const body = (await response.json()) as { status: string; error?: string; data: { result: Result[] } };
    if (body.status !== "success") throw new Error(`${body.error} in ${parameters["query"]}`);
    return body.data.result;
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#process;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once("exit", resolve));
    child.kill(signal);
    await gone;
  }
}
