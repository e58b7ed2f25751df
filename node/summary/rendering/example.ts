// Draws one example of a failure, or one slow request. The report and the console share it.

import { printable } from "../../common/printable.ts";
import type { Example } from "../../core/summary-type.ts";
import { answerText, originText, requestText } from "../examples.ts";
import type { ElementMaker } from "../markup.ts";

/** The URL is no link, because opening it would send the request again. */
export function drawExample<T>(h: ElementMaker<T>, example: Example): T {
  const request = requestText(example);
  const facts = [originText(example), answerText(example)].filter(Boolean);
  return h(
    "span",
    { class: "example" },
    ...(request === "" ? [] : [h("code", {}, printable(request))]),
    ...facts.map((text) => h("span", { class: "faint" }, printable(text))),
  );
}
