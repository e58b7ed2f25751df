// Turns a URL or a file of URLs, and the options for the request, into a plan.

import { usageError } from "../../../../common/errors.ts";
import { loadPlanText } from "../../../../loader/files/plan-file.ts";
import { blamingFlags, refuseGiven, variablesOf } from "../../../../loader/options/checks.ts";
import { REQUEST, URL_LOAD } from "../../../../loader/options/source-options.ts";
import { type Document, overrideTags } from "../../../../loader/overrides.ts";
import type { Reader } from "../../../../loader/source.ts";
import { NO_CONNECTION_REUSE } from "../../../flags.ts";
import { planOfUrls, urlsOf } from "./url-list.ts";
import { planOfUrl } from "./url-plan.ts";

const MESSAGE_FLAGS = ["rate-per-connection", "subscribers", "ack", "username", "password"];
const HTTP_FLAGS = ["method", "header", "expect-status", "http2", "disable-keepalive", "no-connection-reuse"];

export const read: Reader = async (input, { options, env, warn }) => {
  if (typeof options.target === "string") {
    const hint = "Give only the URL. --target may also come from LOADSWARM_TARGET or --config.";
    throw usageError("--target can only be used with a plan, because a URL is its own target", hint);
  }
  const listed = input.url === null ? urlsOf(input) : null;
  const url = input.url ?? listed![0]!;
  const isHttp = /^https?:$/.test(url.protocol);
  const specs = [...URL_LOAD, ...REQUEST, NO_CONNECTION_REUSE];
  const others = specs.filter(({ name }) => (isHttp ? MESSAGE_FLAGS : HTTP_FLAGS).includes(name));
  refuseGiven(others, options, isHttp ? "the URL of a socket or a broker" : "an http or https URL");
  const planOf = isHttp ? planOfUrl : (await import("./message-plan.ts")).planOfMessageUrl;
  const written = listed === null ? (planOf(url, options) as Document) : planOfUrls(listed, options);
  overrideTags(written, options.tag ?? []);
  const loaded = blamingFlags(() =>
    loadPlanText(JSON.stringify(written), {
      name: input.shownName,
      folder: ".",
      env: variablesOf(options, env),
      maxFilesBytes: options["max-files-size"] ?? undefined,
    }),
  );
  if (typeof options["target-url"] === "string")
    warn("--target-url (LOADSWARM_TARGET_URL) is ignored, because a URL was given");
  for (const { message } of loaded.warnings) warn(`the URL ${message}`);
  return { loaded, document: JSON.parse(loaded.document) };
};
