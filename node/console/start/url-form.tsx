// Starts a run that sends one request again and again, as `loadswarm publish URL` does.

import type { VNode } from "preact";
import { Problems } from "../base/parts.tsx";
import { useStart } from "../base/start.ts";
import {
  Field,
  type Fields,
  inTermsOfFields,
  linesOf,
  QueueSwitch,
  StartButton,
  Switch,
  ThresholdsField,
  uploadOf,
  useFields,
  withUnit,
} from "./form.tsx";

const INITIAL = { model: "rate", rate: "10", vus: "10", duration: "1m" };

export function UrlForm({ mayStart }: { mayStart: boolean }): VNode {
  const of = useFields("url", INITIAL);
  const { start, isBusy, problems } = useStart("start");
  const { url = "", model, rate, vus, duration, method, header, body, timeout, insecure, http2, queue } = of.values;
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const load = model === "rate" ? { rate } : { vus, "spawn-rate": of.values["spawn-rate"] };
    const request = { method: method?.trim(), header: linesOf(header), body, timeout: withUnit(timeout) };
    const options = {
      ...load,
      ...request,
      duration: withUnit(duration),
      threshold: linesOf(of.values["threshold"]),
      insecure: !!insecure,
      http2: !!http2,
      queue: !!queue,
    };
    void start(uploadOf(url.includes("://") ? url.trim() : `http://${url.trim()}`, options));
  };
  return (
    <form class="card form narrow" onSubmit={submit}>
      <Field of={of} name="url" example="http://127.0.0.1:8080/hit" isRequired />
      <fieldset class="choices">
        <legend>Load of the whole swarm</legend>
        <Model
          of={of}
          value="rate"
          name="A fixed rate"
          help="Requests keep their pace, however slow the target gets."
        />
        <Model of={of} value="vus" name="Users" help="Each sends its next request as soon as it has a response." />
      </fieldset>
      <div class="fields">
        {model === "rate" ? (
          <Field of={of} name="rate" kind="number" help="Requests per second" isRequired />
        ) : (
          <>
            <Field of={of} name="vus" kind="number" help="Peak concurrency" isRequired />
            <Field of={of} name="spawn-rate" kind="number" help="Users started per second" example="all at once" />
          </>
        )}
        <Field of={of} name="duration" help="Such as 30s, 5m or 1h30m" isRequired />
      </div>
      <details open={[method, header, body, timeout, insecure, http2].some(Boolean) || undefined}>
        <summary>Method, headers and body</summary>
        <div class="fields">
          <Field of={of} name="method" example={body ? "POST" : "GET"} />
          <Field of={of} name="timeout" example="60s" />
        </div>
        <Field of={of} name="header" kind="lines" help="One on each line" example="Accept: application/json" />
        <Field of={of} name="body" kind="lines" />
        <Switch of={of} name="http2" text="Use HTTP/2" />
        <Switch of={of} name="insecure" text="Do not verify the target's certificate" />
      </details>
      <ThresholdsField of={of} />
      <QueueSwitch of={of} />
      <div role="alert">
        <Problems problems={inTermsOfFields(problems)} />
      </div>
      <StartButton isBusy={isBusy} mayStart={mayStart} />
    </form>
  );
}

function Model({ of, value, name, help }: { of: Fields; value: string; name: string; help: string }): VNode {
  return (
    <label>
      <input type="radio" name="model" checked={of.values["model"] === value} onChange={() => of.set("model", value)} />
      <span>
        {name} <small>{help}</small>
      </span>
    </label>
  );
}
