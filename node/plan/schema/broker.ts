// Defines the keys that NATS, AMQP, Kafka and Redis have in common.

import { type Schema, optional, present } from "../syntax/schema-kit.ts";
import { anyHeaderName } from "./expect.ts";
import { headers, template } from "./step.ts";

/** The maximum length of a name or a password in a plan. */
export const MAX_TEXT_CHARS = 1_000;

export const MESSAGE_HEADERS = optional(headers("The headers of a NATS, AMQP or Kafka message.", anyHeaderName));

export function optionalText(description: string, max = MAX_TEXT_CHARS): Schema {
  return optional(template(description, max));
}

export const LOGIN = {
  username: optionalText("The user name, as a template."),
  password: optionalText("The password, as a template. Use `{{ secret.NAME }}` to keep it out of the plan."),
};

/** Returns an error message if only one of the user name and the password is given. */
export function halfLogin(input: Record<string, unknown>): string[] {
  const [given, ...others] = present(input, ["username", "password"]);
  if (given === undefined || others.length > 0) return [];
  return [`has a ${given} but no ${given === "username" ? "password" : "username"}`];
}
