// Downloads a module that a script imports by its URL.

import { boundedBody } from "../../../../common/bounded-body.ts";
import { proxiedSchemeOf } from "../../../../net/proxy-choice.ts";
import { trustSystem } from "../../../../net/system-trust.ts";
import { proxiesIn } from "../../plan/proxy-rules.ts";

/** The size limit for a downloaded module. It bounds the memory and time that a wrong URL can use. */
export const MAX_MODULE_BYTES = 16 * 1024 * 1024;

/** The timeout for a download, so that an unresponsive server cannot hold up the command for long. */
const TIMEOUT_MS = 30_000;

export interface Download {
  readonly text: string;
  /** The URL after redirects. The module's own relative imports start from it. */
  readonly url: string;
}

/** Rejects with an error whose message completes the sentence "The module cannot be downloaded, because". */
export async function download(url: string, timeoutMs = TIMEOUT_MS): Promise<Download> {
  const signal = AbortSignal.timeout(timeoutMs);
  trustSystem();
  try {
    const response = await fetchAsK6(url, signal);
    if (!response.ok || (url.startsWith("https:") && !response.url.startsWith("https:"))) {
      await response.body?.cancel();
      throw new Error(response.ok ? "it redirects to a URL without TLS" : `the server answered ${response.status}`);
    }
    const body = await boundedBody(
      response.body,
      MAX_MODULE_BYTES,
      `it is larger than ${MAX_MODULE_BYTES / 2 ** 20} MiB`,
    );
    return { text: body.toString(), url: response.url };
  } catch (error) {
    if (signal.aborted) throw new Error(`it did not arrive within ${timeoutMs / 1000} s`, { cause: error });
    if (!(error instanceof TypeError && error.cause instanceof Error)) throw error;
    const reason = (error.cause as NodeJS.ErrnoException).code ?? error.cause.message;
    throw new Error(`its server cannot be reached (${reason})`, { cause: error });
  }
}

/** Fetches `url`, through a proxy if the proxy environment variables say so, as k6 does. */
async function fetchAsK6(url: string, signal: AbortSignal): Promise<Response> {
  const variables = proxiesIn(process.env);
  const scheme = proxiedSchemeOf(variables, new URL(url));
  if (scheme === null) return fetch(url, { signal });
  const [undici, { proxyUrlIn }] = await Promise.all([
    import("undici"),
    import("../../../../loader/proxy-variables.ts"),
  ]);
  const name = variables[scheme]!;
  const dispatcher = new undici.ProxyAgent(proxyUrlIn(name, process.env[name]!).href);
  return (await undici.fetch(url, { signal, dispatcher })) as unknown as Response;
}
