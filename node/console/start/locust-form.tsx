// Starts the locustfile of `loadswarm locust`, with the values of its command line filled in.

import type { VNode } from "preact";
import { useEffect, useId, useState } from "preact/hooks";
import type { Diagnostic } from "../../common/diagnostic.ts";
import type { FilledLocustForm, LocustForm as Form, OwnOption } from "../../common/locust-form.ts";
import { problemsOf, send } from "../base/api.ts";
import { Empty, Notice, Problems } from "../base/parts.tsx";
import { useStart } from "../base/start.ts";
import { Field, type Fields, inTermsOfFields, StartButton, withUnit } from "./form.tsx";

export function LocustForm(): VNode {
  const [form, setForm] = useState<Form | null>(null);
  const [problems, setProblems] = useState<readonly Diagnostic[]>([]);
  useEffect(() => void send<Form>("GET", "locustfile").then(setForm, (error) => setProblems(problemsOf(error))), []);
  if (problems.length > 0) return <Problems problems={problems} />;
  return form === null ? <Empty>Loading…</Empty> : <Filled form={form} />;
}

function Filled({ form }: { form: Form }): VNode {
  const [fields, setFields] = useState(form.fields);
  const [classes, setClasses] = useState(form.classes);
  const [options, setOptions] = useState<FilledLocustForm["options"]>({});
  const { start, isBusy, problems } = useStart("locustfile");
  const of: Fields = { values: fields, set: (name, value) => setFields({ ...fields, [name]: value }) };
  const toggle = (name: string): void =>
    setClasses(form.classes.filter((each) => classes.includes(each) !== (each === name)));
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const filled: FilledLocustForm = { fields: { ...fields, duration: withUnit(fields.duration) }, classes, options };
    void start(JSON.stringify(filled));
  };
  return (
    <form class="card form narrow" onSubmit={submit}>
      <h2>{form.files.join(", ")}</h2>
      {form.hasShape ? (
        <Notice>The file's LoadTestShape decides the number of users and the run time.</Notice>
      ) : (
        <div class="fields">
          <Field of={of} name="vus" kind="number" help="Peak concurrency" isRequired />
          <Field of={of} name="spawn-rate" kind="number" help="Users started per second" isRequired />
          <Field of={of} name="duration" help="Such as 30s, 5m or 1h30m" example="until stopped" />
        </div>
      )}
      <Field of={of} name="target" example="as each class says" />
      <fieldset class="choices">
        <legend>User classes</legend>
        {form.classes.map((name) => (
          <label key={name}>
            <input type="checkbox" checked={classes.includes(name)} onChange={() => toggle(name)} />
            {name}
          </label>
        ))}
      </fieldset>
      {form.options.map((option) => (
        <Option
          key={option.dest}
          option={option}
          value={Object.hasOwn(options, option.dest) ? options[option.dest] : option.value}
          set={(value) => setOptions({ ...options, [option.dest]: value })}
        />
      ))}
      <div role="alert">
        <Problems problems={inTermsOfFields(problems)} />
      </div>
      <StartButton isBusy={isBusy} mayStart />
    </form>
  );
}

function Option({ option, value, set }: { option: OwnOption; value: unknown; set(value: unknown): void }): VNode {
  const id = useId();
  const { flag, help, choices, isSecret } = option;
  if (typeof option.value === "boolean")
    return (
      <label class="switch">
        <input type="checkbox" checked={value === true} onChange={() => set(value !== true)} />
        {flag} <small>{help}</small>
      </label>
    );
  const isList = Array.isArray(option.value);
  const common = {
    id,
    value: String(value ?? ""),
    onInput: ({ currentTarget }: Event) => {
      const text = (currentTarget as HTMLInputElement).value;
      set(isList ? text.split(",") : text);
    },
  };
  return (
    <div class="field">
      <label for={id}>{flag}</label>
      {choices.length > 0 && !isList ? (
        <select {...common}>
          {choices.map(String).map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : isSecret ? (
        <input type="password" autocomplete="off" {...common} />
      ) : (
        <input type="text" autocapitalize="off" spellcheck={false} {...common} />
      )}
      <small>{isList ? `${help} (separated by commas)` : help}</small>
    </div>
  );
}
