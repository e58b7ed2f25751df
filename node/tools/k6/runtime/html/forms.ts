// Reads the values of form controls, and chooses those that a form submits.

import { innerHtml } from "./markup.ts";
import { attribute, descendants, matching, type Node, nodeName } from "./tree.ts";

export interface FormValue {
  name: string;
  value: string | string[] | undefined;
}

const NEVER_SUBMITTED = new Set(["submit", "button", "reset", "image", "file"]);

const isToggle = (node: Node): boolean => ["checkbox", "radio"].includes(attribute(node, "type") ?? "");

export function valueOrContent(node: Node | undefined): string {
  return node === undefined ? "" : (attribute(node, "value") ?? innerHtml(node));
}

export function valueOf(node: Node): FormValue["value"] {
  switch (nodeName(node)) {
    case "input":
      return attribute(node, "value") ?? (isToggle(node) ? "on" : "");
    case "button":
      return attribute(node, "value") ?? "";
    case "textarea":
      return innerHtml(node);
    case "option":
      return valueOrContent(node);
    case "select": {
      const selected = descendants(node, matching("option[selected]"));
      return attribute(node, "multiple") === undefined ? valueOrContent(selected[0]) : selected.map(valueOrContent);
    }
    default:
      return undefined;
  }
}

/** As in a browser and from k6 2.4 on, `checked` and `disabled` count whatever their value is. */
function isSubmitted(node: Node): boolean {
  if (!attribute(node, "name") || attribute(node, "disabled") !== undefined) return false;
  if (NEVER_SUBMITTED.has(attribute(node, "type") ?? "")) return false;
  return !isToggle(node) || attribute(node, "checked") !== undefined;
}

/** Returns the fields of the forms in `nodes`. If there is no form, the controls in `nodes` are used directly. */
export function formValues(nodes: readonly Node[]): FormValue[] {
  const isControl = matching("input,select,textarea,keygen");
  const controls = nodes.some(matching("form"))
    ? [...new Set(nodes.flatMap((node) => descendants(node, isControl)))]
    : nodes.filter(isControl);
  return controls.filter(isSubmitted).map((node) => ({ name: attribute(node, "name")!, value: valueOf(node) }));
}
