// Finds the request that submitting a form or clicking a link of a page would make.

import { formOf } from "../html/form-encoding.ts";
import type { Selection } from "../html/selection.ts";
import { resolveUrl } from "./url.ts";

export type Navigation = [method: string, url: string, body: unknown, params: unknown];

export function formRequestOf(page: Selection, pageUrl: string, args: unknown): Navigation {
  const { formSelector = "form", submitSelector = '[type="submit"]', fields, params } = Object(args);
  const form = page.find(String(formSelector));
  if (form.size() === 0) throw new Error(`no form found for selector '${formSelector}' in response '${pageUrl}'`);
  const method = (form.attr("method") || "GET").toUpperCase();
  const url = resolveUrl(form.attr("action") ?? "", pageUrl);
  const submit = form.find(String(submitSelector));
  const name = submit.attr("name");
  const pressed = name === undefined || submit.val() === undefined ? {} : { [name]: submit.val() };
  const values: Record<string, unknown> = { ...form.serializeObject(), ...pressed, ...fields };
  if (method !== "GET") return [method, url, values, params];
  // In a query, k6 joins a field's values with commas. In a body, it repeats the field for each value.
  const query = formOf(Object.fromEntries(Object.entries(values).map(([key, value]) => [key, String(value)])), String);
  return [method, url.replace(/[?#].*$/s, "") + (query === "" ? "" : `?${query}`), null, params];
}

export function linkRequestOf(page: Selection, pageUrl: string, args: unknown): Navigation {
  const { selector = "a[href]", params } = Object(args);
  const link = page.find(String(selector));
  if (link.size() === 0) throw new Error(`no element found for selector '${selector}' in response '${pageUrl}'`);
  const href = link.attr("href");
  if (href === undefined)
    throw new Error(`no valid href attribute value found on element '${selector}' in response '${pageUrl}'`);
  return ["GET", resolveUrl(href, pageUrl), null, params];
}
