// Starts a run from a plan or script that is typed or uploaded, and has the agent validate it after each change.

import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { MAX_UPLOAD_BYTES, type Status, type Validation } from "../../common/console-api.ts";
import { bytes } from "../../summary/format.ts";
import { select } from "../../summary/selection.ts";
import { problemsOf, send } from "../base/api.ts";
import { Notice, Problems } from "../base/parts.tsx";
import { useStart } from "../base/start.ts";
import { type Draft, EXAMPLES, isEditable, useDraft } from "./draft.ts";
import { Editor, moveCursor } from "./editor.tsx";
import * as form from "./form.tsx";

/** Validation waits for a pause of this length in the typing, because each validation starts a process on the agent. */
const PAUSE_MS = 500;
/** The pause grows by a second for every this many bytes, because each validation uploads all files again. */
const BYTES_PER_EXTRA_SECOND = 10 * 2 ** 20;
const MAX_LISTED_FILES = 100;

export function PlanForm({ status, mayStart }: { status: Status; mayStart: boolean }): VNode {
  const of = form.useFields("overrides", {});
  // The overrides of one test would change the load or the host of the next.
  const draft = useDraft(() => of.setAll({ queue: of.values["queue"] }));
  const area = useRef<HTMLTextAreaElement>(null);
  const { start, isBusy, problems, forget } = useStart("start");
  const { main, files } = draft;
  const upload = (): FormData => {
    const options = {
      ...of.values,
      duration: form.withUnit(of.values["duration"]),
      env: form.linesOf(of.values["env"]),
      threshold: form.linesOf(of.values["threshold"]),
      queue: !!of.values["queue"],
    };
    return form.uploadOf(main.name, options, new Map(files).set(main.name, new Blob([main.text])));
  };
  const sizeBytes = [...files.values()].reduce((sum, { size }) => sum + size, main.text.length);
  const inputs = [main, files, of.values];
  const { result, isStale } = useValidation(status.readOnly ? null : upload, sizeBytes, inputs);
  useEffect(forget, inputs);
  const faults = form.inTermsOfFields(problems.length > 0 ? problems : (result?.faults ?? []));
  const goTo = (line: number, column: number) => moveCursor(area.current!, line, column);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    void start(upload());
  };
  const drop = (event: DragEvent): void => {
    if (!event.dataTransfer?.files.length) return;
    event.preventDefault();
    void draft.add([...event.dataTransfer.files]);
  };
  return (
    <form class="workbench" onSubmit={submit} onDrop={drop} onDragOver={(event) => event.preventDefault()}>
      <div class="card form">
        <Toolbar draft={draft} />
        <Editor
          text={main.text}
          area={area}
          faultyLines={faults.map(({ line }) => line)}
          onInput={(text) => draft.setMain({ ...main, text })}
        />
        <div role="status" aria-busy={isStale} class="verdict">
          {result === null && !status.readOnly && <Notice>Checking…</Notice>}
          {faults.length === 0 && result?.ok && (
            <Notice tone="good">
              <b>Valid.</b> <span class="lines">{result.description}</span>
            </Notice>
          )}
          <Problems problems={faults} goTo={goTo} />
          <Problems problems={result?.warnings ?? []} tone="warn" goTo={goTo} />
        </div>
        <form.QueueSwitch of={of} />
        <form.StartButton isBusy={isBusy} mayStart={mayStart} />
      </div>
      <div>
        <Files draft={draft} />
        <Overrides of={of} />
      </div>
    </form>
  );
}

function useValidation(upload: (() => FormData) | null, sizeBytes: number, inputs: readonly unknown[]) {
  const [state, setState] = useState<{ result: Validation | null; isStale: boolean }>({ result: null, isStale: false });
  useEffect(() => {
    if (upload === null) return undefined;
    const outdated = new AbortController();
    const validate = async (): Promise<void> => {
      const tooLarge = `the files are larger than ${MAX_UPLOAD_BYTES / 2 ** 20} MiB; use loadswarm run --to`;
      const result =
        sizeBytes > MAX_UPLOAD_BYTES
          ? { ok: false, faults: [{ message: tooLarge }], warnings: [] }
          : await send<Validation>("POST", "validate", upload(), outdated.signal).catch((error: unknown) => {
              return { ok: false, faults: problemsOf(error), warnings: [] };
            });
      if (!outdated.signal.aborted) setState({ result, isStale: false });
    };
    setState(({ result }) => ({ result, isStale: true }));
    const timer = setTimeout(validate, PAUSE_MS + (1000 * sizeBytes) / BYTES_PER_EXTRA_SECOND);
    return () => {
      clearTimeout(timer);
      outdated.abort();
    };
  }, inputs);
  return state;
}

function Toolbar({ draft: { main, setMain, open } }: { draft: Draft }): VNode {
  const show = (name: keyof typeof EXAMPLES): void => {
    const isOwn = main.text.trim() !== "" && !Object.values(EXAMPLES).includes(main.text);
    if (!isOwn || confirm("Replace the text in the editor?")) open({ name, text: EXAMPLES[name] });
  };
  return (
    <div class="toolbar">
      <label>
        File name{" "}
        <input
          type="text"
          required
          spellcheck={false}
          value={main.name}
          onInput={(event) => setMain({ ...main, name: event.currentTarget.value })}
        />
      </label>
      <button type="button" onClick={() => show("plan.yaml")}>
        Example plan
      </button>
      <button type="button" onClick={() => show("script.js")}>
        Example k6 script
      </button>
    </div>
  );
}

function Files({ draft }: { draft: Draft }): VNode {
  const { shown, leftOut } = select([...draft.files], MAX_LISTED_FILES);
  const chosen = async (event: Event): Promise<void> => {
    const input = event.currentTarget as HTMLInputElement;
    await draft.add([...input.files!]);
    // Clear the input, or choosing the same file again after editing it would fire no event.
    input.value = "";
  };
  return (
    <section class="card form">
      <h2>Files</h2>
      <p class="faint">
        Upload a plan, a k6 script, a locustfile or an Artillery file, with the data and modules that it reads. Choose a
        folder if they lie in subfolders.
      </p>
      <div class="toolbar">
        <label class="button">
          Upload files <input type="file" multiple onChange={chosen} />
        </label>
        <label class="button">
          Upload a folder{" "}
          <input type="file" ref={(input) => void (input && (input.webkitdirectory = true))} onChange={chosen} />
        </label>
      </div>
      <ul class="files">
        {shown.map(([path, file]) => (
          <li key={path}>
            <span>
              {path} <small>{bytes(file.size)}</small>
            </span>
            {isEditable(path, file) && (
              <button type="button" class="link" aria-label={`Run this: ${path}`} onClick={() => draft.edit(path)}>
                Run this
              </button>
            )}
            <button type="button" class="link" aria-label={`Remove ${path}`} onClick={() => draft.remove(path)}>
              Remove
            </button>
          </li>
        ))}
        {leftOut > 0 && <li>and {leftOut} more</li>}
      </ul>
    </section>
  );
}

function Overrides({ of }: { of: form.Fields }): VNode {
  return (
    <section class="card form">
      <h2>Overrides</h2>
      <p class="faint">An empty field leaves the file's own setting.</p>
      <div class="fields">
        <form.Field of={of} name="vus" kind="number" />
        <form.Field of={of} name="spawn-rate" kind="number" example="users per second" />
        <form.Field of={of} name="rate" kind="number" example="per second" />
        <form.Field of={of} name="duration" />
      </div>
      <form.Field of={of} name="target" help="Replaces the target of a plan, or is the host of a locustfile" />
      <form.Field of={of} name="env" kind="lines" help="NAME=VALUE on each line, for env.NAME and __ENV" />
      <form.ThresholdsField of={of} />
    </section>
  );
}
