// Asks Prometheus's HTTP API for series, which VictoriaMetrics offers too.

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

export class QueryApi {
  readonly url: string;

  constructor(url: string) {
    this.url = url;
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
}
