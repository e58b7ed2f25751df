// Polls an API resource. The requests are stateless, so any agent behind a load balancer may answer them.

import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, fetchText, parsed } from "./api.ts";

/** Each multiple of this response length adds a second to the poll interval, as large responses are costly. */
const CHARS_PER_EXTRA_SECOND = 100_000;
const RETRY_MS = 1500;
/** While a resource stays unchanged and `isAtRest` holds, the poll interval doubles up to this limit. */
const MAX_INTERVAL_MS = 20_000;

export interface Polled<T> {
  /** The last value received. It is kept while requests fail. */
  readonly value: T | null;
  readonly error: ApiError | null;
  refresh(): void;
}

/**
 * Polls `path` unless it is null or the tab is hidden. `isAtRest` returns true if a value is not expected to change.
 * `queryAfter` takes the latest value and returns the query string for the next request, and `completed` adds from that
 * value what the response then leaves out.
 */
export function usePoll<T>(
  path: string | null,
  intervalMs: number,
  isAtRest?: (value: T) => boolean,
  queryAfter?: (value: T) => string,
  completed: (earlier: T | null, response: T) => T = (_, response) => response,
): Polled<T> {
  const [state, setState] = useState<Omit<Polled<T>, "refresh"> & { path?: string }>({ value: null, error: null });
  const refresh = useRef(() => {});
  useEffect(() => {
    if (path === null) return undefined;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let value: T | null = null;
    let [turn, delayMs, lastText] = [0, intervalMs, ""];
    const poll = async (): Promise<void> => {
      clearTimeout(timer);
      if (document.hidden && turn > 0) return;
      const own = ++turn;
      const result = await fetchText(path + ((value && queryAfter?.(value)) ?? "")).catch((error: ApiError) => error);
      if (own !== turn) return;
      let error = result instanceof ApiError ? result : null;
      try {
        if (typeof result === "string") {
          const isSame = result === lastText;
          if (!isSame) {
            value = completed(value, parsed<T>(result));
            lastText = result;
          }
          const usualMs = intervalMs + (1000 * result.length) / CHARS_PER_EXTRA_SECOND;
          delayMs = isSame && isAtRest?.(value!) ? Math.min(MAX_INTERVAL_MS, 2 * delayMs) : usualMs;
        }
      } catch {
        error = new ApiError(0, [{ message: "the response is not an agent's" }]);
      }
      setState({ value, error, path });
      // Stop polling after a 401, because each rejected request makes the browser show its login prompt again.
      if (error?.status !== 401) timer = setTimeout(poll, error === null ? delayMs : RETRY_MS);
    };
    refresh.current = () => void poll();
    const listener = refresh.current;
    document.addEventListener("visibilitychange", listener);
    listener();
    return () => {
      turn++;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", listener);
    };
  }, [path]);
  const { value, error } = state.path === path ? state : { value: null, error: null };
  return { value, error, refresh: () => refresh.current() };
}
