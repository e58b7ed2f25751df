// Lets the user set the load of an active run, pause it and stop it, and start a finished run again or accept it.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Diagnostic } from "../../common/diagnostic.ts";
import type { Summary } from "../../core/summary-type.ts";
import { isOfferedAsBaseline } from "../../summary/comparing/run-figures.ts";
import { trim } from "../../summary/format.ts";
import { unreachedText } from "../../summary/rendering/subject.ts";
import { problemsOf, runPath, send } from "../base/api.ts";
import { Problems } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { useStart } from "../base/start.ts";

const LABELS = { rate: "Iterations per second", vus: "Users", factor: "Multiple of the plan" };

/** Returns what a run can be scaled by, or null if it only has fixed numbers of iterations. */
function scalesBy({ scenarios }: Summary): keyof typeof LABELS | null {
  const executors = Object.values(scenarios).map(({ executor }) => executor);
  const [hasRate, hasVus] = ["-arrival-rate", "-vus"].map((ending) => executors.some((one) => one.endsWith(ending)));
  return hasRate ? (hasVus ? "factor" : "rate") : hasVus ? "vus" : null;
}

/** The initial value of the spawn rate field: how many VUs start or stop per second. */
const DEFAULT_SPAWN_RATE = 10;

function levelOf({ series, current = series.at(-1), changes }: Summary, by: keyof typeof LABELS): string {
  const level = { rate: current?.target, vus: current?.plannedVUs, factor: changes?.at(-1)?.factor ?? 1 }[by];
  return level === undefined ? "" : trim(level);
}

export function isPaused({ changes }: Summary): boolean {
  return changes?.at(-1)?.factor === 0 && changes.at(-1)!.vus === undefined;
}

export function Controls({ summary, changed }: { summary: Summary; changed(): void }): VNode {
  const [problems, setProblems] = useState<readonly Diagnostic[]>([]);
  const [sent, setSent] = useState<{ text: string; changes: number } | null>(null);
  const [path, by, changes] = [runPath(summary.run), scalesBy(summary), summary.changes ?? []];
  const act = (text: string, request: Promise<unknown>): void => {
    setProblems([]);
    setSent({ text, changes: changes.length });
    request.then(changed, (error: unknown) => {
      setSent(null);
      setProblems(problemsOf(error));
    });
  };
  const scale = (text: string, level: object) => act(text, send("PATCH", path, JSON.stringify(level)));
  const stop = async (): Promise<void> => {
    const { unreached = [] } = await send<{ unreached?: string[] }>("POST", `${path}/stop`);
    if (unreached.length > 0) setProblems([{ message: unreachedText(unreached) }]);
  };
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const ramp = by === "vus" && { spawnRate: Number(form.get("spawnRate") || spawnRate) };
    scale("The change was sent.", { [by!]: Number(form.get("level")), ...ramp });
  };
  const spawnRate = changes.findLast((change) => change.spawnRate !== undefined)?.spawnRate ?? DEFAULT_SPAWN_RATE;
  const { factor = 1, vus } = changes.findLast((change) => change.factor > 0) ?? {};
  const resume = () => scale("Resuming…", vus === undefined ? { factor } : { vus, spawnRate });
  return (
    <>
      <form class="controls" onSubmit={submit}>
        <span class="faint" role="status">
          {sent?.changes === changes.length && sent.text}
        </span>
        {by !== null && (
          <>
            <label>
              {LABELS[by]}{" "}
              <input
                name="level"
                type="number"
                placeholder={levelOf(summary, by)}
                min={0}
                step={by === "vus" ? 1 : "any"}
                required
              />
            </label>
            {by === "vus" && (
              <label>
                Spawn rate <input name="spawnRate" type="number" placeholder={trim(spawnRate)} min={0.001} step="any" />
              </label>
            )}
            <button type="submit">Set</button>
            <button type="button" onClick={isPaused(summary) ? resume : () => scale("Pausing…", { factor: 0 })}>
              {isPaused(summary) ? "Resume" : "Pause"}
            </button>
          </>
        )}
        <button type="button" class="danger" onClick={() => act("Stopping…", stop())}>
          Stop
        </button>
      </form>
      <div class="whole-row" role="alert">
        <Problems problems={problems} />
      </div>
    </>
  );
}

/** The history keeps neither credentials nor files, so only a run that the agents still remember is offered. */
export function RunAgain({ run }: { run: string }): VNode | null {
  const { start, isBusy, problems } = useStart(`${runPath(run)}/again`);
  const remembered = usePoll<{ runs: { run: string }[] }>("runs?stored=false", 5000, () => true).value?.runs;
  if (!remembered?.some((one) => one.run === run)) return null;
  return (
    <>
      <div class="controls">
        <button type="button" disabled={isBusy} onClick={() => start("")}>
          Run again
        </button>
      </div>
      <div class="whole-row" role="alert">
        <Problems problems={problems} />
      </div>
    </>
  );
}

/** Offers to make a run that did not pass its baselines the first of a new level. */
export function Accept({ run, summary, changed }: { run: string; summary: Summary; changed(): void }): VNode | null {
  const [problems, setProblems] = useState<readonly Diagnostic[]>([]);
  if (!isOfferedAsBaseline(summary)) return null;
  const accept = () => send("POST", `${runPath(run)}/accept`).then(changed, (error) => setProblems(problemsOf(error)));
  return (
    <>
      <div class="controls">
        <button type="button" onClick={accept}>
          Accept as baseline
        </button>
      </div>
      {problems.length > 0 && (
        <div class="whole-row" role="alert">
          <Problems problems={problems} />
        </div>
      )}
    </>
  );
}
