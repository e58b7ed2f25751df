// Shared parts of the forms that start a run: the fields that correspond to flags, the upload and the start request.

import type { VNode } from "preact";
import { useId } from "preact/hooks";
import type { Diagnostic } from "../../common/diagnostic.ts";
import { useStored } from "../base/browser.ts";

/** The fields have the names of the flags of `loadswarm publish`. */
const LABELS = {
  url: "URL",
  vus: "Number of users",
  "spawn-rate": "Ramp-up",
  rate: "Rate",
  duration: "Run time",
  method: "Method",
  header: "Headers",
  body: "Body",
  timeout: "Timeout",
  target: "Host",
  env: "Variables",
  threshold: "Thresholds",
} as const;

type Name = keyof typeof LABELS;
export type Values = Partial<Record<string, string>>;
export type Options = Record<string, string | boolean | string[] | undefined>;

export interface Fields {
  readonly values: Values;
  set(name: string, value: string): void;
}

export function useFields(key: string, initial: Values): Fields & { setAll(values: Values): void } {
  const [values, store] = useStored(key, initial);
  return { values, set: (name, value) => store({ ...values, [name]: value }), setAll: store };
}

interface FieldProps {
  readonly of: Fields;
  readonly name: Name;
  readonly help?: string;
  readonly example?: string;
  readonly kind?: "number" | "lines";
  readonly isRequired?: boolean;
}

export function Field({ of, name, help, example, kind, isRequired = false }: FieldProps): VNode {
  const id = useId();
  const common = {
    id,
    value: of.values[name] ?? "",
    placeholder: example,
    required: isRequired,
    spellcheck: false,
    "aria-describedby": help === undefined ? undefined : `${id}-help`,
    onInput: (event: Event) => of.set(name, (event.currentTarget as HTMLInputElement).value),
  };
  return (
    <div class="field">
      <label for={id}>{LABELS[name]}</label>
      {kind === "lines" && <textarea rows={3} {...common} />}
      {kind === "number" && <input type="number" min={0} step="any" {...common} />}
      {kind === undefined && <input type="text" autocapitalize="off" {...common} />}
      {help !== undefined && <small id={`${id}-help`}>{help}</small>}
    </div>
  );
}

export function Switch({ of, name, text }: { of: Fields; name: string; text: string }): VNode {
  return (
    <label class="switch">
      <input type="checkbox" checked={!!of.values[name]} onChange={() => of.set(name, of.values[name] ? "" : "on")} />
      {text}
    </label>
  );
}

export function ThresholdsField({ of }: { of: Fields }): VNode {
  const help = "METRIC=EXPRESSION on each line. The run fails if one is crossed.";
  return <Field of={of} name="threshold" kind="lines" help={help} example="http_req_duration=p(95)<500" />;
}

export function QueueSwitch({ of }: { of: Fields }): VNode {
  return <Switch of={of} name="queue" text="Wait until earlier runs are over" />;
}

export const linesOf = (text = ""): string[] => text.split("\n").filter((line) => line.trim() !== "");

/** As in Locust, a run time without a unit is in seconds. */
export const withUnit = (text = ""): string => text.replace(/\s+/g, "").replace(/^[\d.]+$/, "$&s");

/** Returns the body for the routes that validate and start. Empty options are left out. */
export function uploadOf(source: string, options: Options, files: Iterable<readonly [string, Blob]> = []): FormData {
  const form = new FormData();
  form.set("source", source);
  form.set("options", JSON.stringify(Object.fromEntries(Object.entries(options).filter(([, value]) => value))));
  for (const [path, file] of files) form.append("file", file, path);
  return form;
}

/** Replaces the flag names in the agent's error messages with the labels of the form's fields. */
export function inTermsOfFields(problems: readonly Diagnostic[]): Diagnostic[] {
  const reworded = (text: string) =>
    text.replace(/--([a-z-]+)/g, (flag, name: Name) => (Object.hasOwn(LABELS, name) ? `“${LABELS[name]}”` : flag));
  return problems.map((one) => ({ ...one, message: reworded(one.message), hint: reworded(one.hint ?? "") }));
}

export function StartButton({ isBusy, mayStart }: { isBusy: boolean; mayStart: boolean }): VNode {
  return (
    <button type="submit" class="primary" disabled={!mayStart}>
      {isBusy ? "Starting…" : "Start"}
    </button>
  );
}
