// Defines and validates the messages that a CLI command and an agent's mailbox (see mailbox.ts) send each other.

import * as v from "valibot";
import { LoadswarmError } from "../../common/errors.ts";

/** The maximum length of one message, and also of one page of messages. This much fits into a call between agents. */
export const MAX_MESSAGE_LENGTH = 12 * 2 ** 20;
export const MAX_PAGE_MESSAGES = 2000;
/** The value of the Upgrade header that turns an API request into a stream of pushed messages. */
export const PUSH_PROTOCOL = "loadswarm-messages";

const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const DATA = v.pipe(
  v.string(),
  v.maxLength(MAX_MESSAGE_LENGTH),
  v.check((text) => !/[^A-Za-z\d+/=]/.test(text), "it is not base64"),
);
const LETTER = v.object({ process: COUNT, data: DATA });
const PAGE = v.object({ first: COUNT, letters: v.pipe(v.array(LETTER), v.maxLength(MAX_PAGE_MESSAGES)) });
const PUSH = v.object({ ...PAGE.entries, after: COUNT });
const follower = v.pipe(v.string(), v.minLength(1), v.maxLength(100));
const DELIVERY = v.object({ follower, ...PAGE.entries });
const READ = v.object({ follower, after: COUNT, waits: v.boolean() });

/** A message from or to a child process of an agent. `process` is the index of the process, and `data` is base64. */
export type Letter = v.InferOutput<typeof LETTER>;
/** Messages numbered from `first`. If `first` is greater than the request's `after`, some messages were dropped. */
export type MailPage = v.InferOutput<typeof PAGE>;
/** `follower` is a random id of the requesting command. An agent serves only the first command that asks. */
export type MailRequest = v.InferOutput<typeof DELIVERY | typeof READ>;

function checked<T>(schema: v.GenericSchema<T>, input: unknown): T {
  const { success, output, issues } = v.safeParse(schema, input, { abortEarly: true });
  if (success) return output;
  const message = `the messages of a run are not valid at ${v.getDotPath(issues[0]) ?? "their start"}`;
  throw new LoadswarmError("USAGE", message, "Only loadswarm's own commands exchange them.");
}

/** The three `readMail` functions throw a LoadswarmError with the code USAGE if the input is invalid. */
export const readMailRequest = (input: unknown): MailRequest =>
  Object.hasOwn(Object(input), "letters") ? checked(DELIVERY, input) : checked(READ, input);
export const readMailPage = (input: unknown): MailPage => checked(PAGE, input);
export const readMailPush = (input: unknown): v.InferOutput<typeof PUSH> => checked(PUSH, input);
