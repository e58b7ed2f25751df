// Lets the user set the load of an active run, pause it and stop it.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Problem } from "../../common/console-api.ts";
import type { Summary } from "../../core/summary-type.ts";
import { trim } from "../../summary/format.ts";
import { problemsOf, runPath, send } from "../base/api.ts";
import { Problems } from "../base/parts.tsx";

const LABELS = { rate: "Iterations per second", vus: "Users", factor: "Multiple of the plan" };

/** Returns what a run can be scaled by, or null if it only has fixed numbers of iterations. */
function scalesBy({ scenarios }: Summary): keyof typeof LABELS | null {
  const executors = Object.values(scenarios).map(({ executor }) => executor);
  const [hasRate, hasVus] = ["-arrival-rate", "-vus"].map((ending) => executors.some((one) => one.endsWith(ending)));
  return hasRate ? (hasVus ? "factor" : "rate") : hasVus ? "vus" : null;
}

function levelOf({ series, changes }: Summary, by: keyof typeof LABELS): string {
  const level = { rate: series.at(-1)?.target, vus: series.at(-1)?.plannedVUs, factor: changes?.at(-1)?.factor ?? 1 }[
    by
  ];
  return level === undefined ? "" : trim(level);
}

export function isPaused({ changes }: Summary): boolean {
  return changes?.at(-1)?.factor === 0;
}

export function Controls({ summary, changed }: { summary: Summary; changed(): void }): VNode {
  const [problems, setProblems] = useState<readonly Problem[]>([]);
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
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const level = Number(new FormData(event.currentTarget as HTMLFormElement).get("level"));
    scale("The change was sent.", { [by!]: level });
  };
  const resume = () => scale("Resuming…", { factor: changes.findLast(({ factor }) => factor > 0)?.factor ?? 1 });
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
            <button type="submit">Set</button>
            <button type="button" onClick={isPaused(summary) ? resume : () => scale("Pausing…", { factor: 0 })}>
              {isPaused(summary) ? "Resume" : "Pause"}
            </button>
          </>
        )}
        <button type="button" class="danger" onClick={() => act("Stopping…", send("POST", `${path}/stop`))}>
          Stop
        </button>
      </form>
      <div class="whole-row" role="alert">
        <Problems problems={problems} />
      </div>
    </>
  );
}
