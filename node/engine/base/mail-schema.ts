// Validates the requests and pages of mailbox.ts that come from another process.

import * as v from "valibot";
import { LoadswarmError } from "../../common/errors.ts";
import { type MailPage, type MailRequest, MAX_MESSAGE_LENGTH, MAX_PAGE_MESSAGES } from "./mailbox.ts";

const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const DATA = v.pipe(
  v.string(),
  v.maxLength(MAX_MESSAGE_LENGTH),
  v.check((text) => !/[^A-Za-z\d+/=]/.test(text), "it is not base64"),
);
const LETTERS = v.pipe(v.array(v.object({ process: COUNT, data: DATA })), v.maxLength(MAX_PAGE_MESSAGES));
const PAGE = { first: COUNT, letters: LETTERS };
const follower = v.pipe(v.string(), v.minLength(1), v.maxLength(100));
const DELIVERY = v.object({ follower, ...PAGE });
const READ = v.object({ follower, after: COUNT, waits: v.boolean() });

function checked<T>(schema: v.GenericSchema<T>, input: unknown): T {
  const { success, output, issues } = v.safeParse(schema, input, { abortEarly: true });
  if (success) return output;
  const message = `the messages of a run are not valid at ${v.getDotPath(issues[0]) ?? "their start"}`;
  throw new LoadswarmError("USAGE", message, "Only loadswarm's own commands exchange them.");
}

/** @throws LoadswarmError USAGE */
export function readMailRequest(input: unknown): MailRequest {
  return Object.hasOwn(Object(input), "letters") ? checked(DELIVERY, input) : checked(READ, input);
}

/** @throws LoadswarmError USAGE */
export function readMailPage(input: unknown): MailPage {
  return checked(v.object(PAGE), input);
}
