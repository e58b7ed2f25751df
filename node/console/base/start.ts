// Starts a run and goes to it.

import { useState } from "preact/hooks";
import type { Diagnostic } from "../../common/diagnostic.ts";
import { newJoinKey } from "../../common/join-key.ts";
import { fetchText, parsed, problemsOf } from "./api.ts";
import { linkTo } from "./browser.ts";

/**
 * The idempotency key is reused until a start succeeds, because a request that got no response may have started the
 * run, and the user's next click must not start a second run.
 */
let startKey = newJoinKey();

/** The runs that already existed when this tab asked for them. */
export const joinedRuns = new Set<string>();

/** Returns a function that posts to `path`, and the state of the last attempt. */
export function useStart(path: string) {
  const [isBusy, setBusy] = useState(false);
  const [problems, setProblems] = useState<readonly Diagnostic[]>([]);
  const start = async (body: FormData | string): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    setProblems([]);
    try {
      const text = await fetchText(path, { method: "POST", body, headers: { "idempotency-key": startKey } });
      startKey = newJoinKey();
      const { run, created } = parsed<{ run: string; created: boolean }>(text);
      if (!created) joinedRuns.add(run);
      location.hash = linkTo("runs", run);
    } catch (error) {
      setProblems(problemsOf(error));
    }
    setBusy(false);
  };
  return { start, isBusy, problems, forget: () => setProblems([]) };
}
