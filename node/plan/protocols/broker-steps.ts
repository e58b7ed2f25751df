// Defines the steps `publish` and `subscribe`, which all brokers share, and passes each step on to the broker that its
// target belongs to.

import { captures } from "../schema/capture.ts";
import { REPLY_CHECKS } from "../schema/expect.ts";
import { BODY_FILE, SIZE, textOrBytes } from "../schema/payload.ts";
import { COMMON_KEYS, nameOfStep, template } from "../schema/step.ts";
import { LEDGER_METRICS } from "../syntax/ledger.ts";
import { type Entries, atMostOne, leaf, optional, readScalar, struct } from "../syntax/schema-kit.ts";
import type { Schemes } from "../syntax/url.ts";
import { checkedTargetOf, targetOf, toKey } from "./destination.ts";
import { type ProtocolDefinition, type StepContext, type Written, templatesAt } from "./protocol.ts";

type Action = "publish" | "subscribe";

interface BrokerRow {
  readonly name: string;
  readonly schemes: Readonly<Record<string, number | null>>;
  readonly definition: ProtocolDefinition;
}

const MAX_TOPIC_CHARS = 1_000;

const OWN_KEYS: Readonly<Record<Action, Entries>> = {
  publish: {
    publish: template("The topic, subject, queue or channel, as a template without wildcards.", MAX_TOPIC_CHARS),
    message: optional(textOrBytes("The payload, as a template. `$STAMP` in it lets subscribers time and count it.")),
    bodyFile: optional(BODY_FILE),
    size: SIZE,
    ack: optional(
      leaf(
        readScalar,
        { type: ["string", "integer"] },
        "The acknowledgement that the step waits for. Each broker has its own levels.",
      ),
    ),
  },
  subscribe: {
    subscribe: template("The topic, subject, queue or channel, as a template. It may have wildcards.", MAX_TOPIC_CHARS),
  },
};

const { maxDuration } = REPLY_CHECKS;

const OUTCOME_KEYS: Readonly<Record<Action, Entries>> = {
  publish: {
    expect: optional(
      struct(
        "Checks on the step. All but `maxDuration` need an `ack` that waits for a reply with a body.",
        REPLY_CHECKS,
      ),
    ),
    capture: optional(captures(["json", "regex"])),
  },
  subscribe: { expect: optional(struct("Checks on the step. Only `maxDuration` is available.", { maxDuration })) },
};

const DESCRIPTIONS: Readonly<Record<Action, string>> = {
  publish: "A message published to a broker over the VU's connection. The target's scheme selects the protocol.",
  subscribe: "A subscription that lasts as long as the VU's connection. The step is skipped while it does.",
};

export function brokerStepsOf(brokers: readonly BrokerRow[]): Readonly<Record<Action, ProtocolDefinition>> {
  return { publish: stepOf("publish", brokers), subscribe: stepOf("subscribe", brokers) };
}

function stepOf(action: Action, brokers: readonly BrokerRow[]): ProtocolDefinition {
  const schemes: Schemes = new Map(brokers.flatMap((row) => Object.entries(row.schemes)));
  const keysOf = ({ broker }: ProtocolDefinition): Entries => broker![`${action}Keys`];
  const particular = Object.fromEntries(brokers.flatMap(({ definition }) => Object.entries(keysOf(definition))));
  const brokerOf = (step: Written, context: StepContext): BrokerRow => {
    const [scheme = ""] = targetOf(step, schemes, context).split("//");
    return brokers.find((row) => Object.hasOwn(row.schemes, scheme)) ?? brokers[0]!;
  };
  const keys = {
    ...OWN_KEYS[action],
    ...particular,
    to: optional(toKey(schemes)),
    name: optional(nameOfStep(`\`${action.toUpperCase()}\` and the topic`)),
    ...OUTCOME_KEYS[action],
    ...COMMON_KEYS,
  };
  return {
    ...brokers[0]!.definition,
    schema: struct(DESCRIPTIONS[action], keys, atMostOne(["message", "bodyFile", "size"])),
    templates: (step) => templatesAt(step, [action, "message", ...Object.keys(particular)]),
    records: () => (action === "subscribe" ? LEDGER_METRICS : {}),
    normalise(step, common, path, context) {
      const { name, definition } = brokerOf(step, context);
      const url = checkedTargetOf(step, schemes, path, context);
      for (const key of Object.keys(step)) {
        if (url !== "" && Object.hasOwn(particular, key) && !Object.hasOwn(keysOf(definition), key))
          context.problems.push({ path: [...path, key], message: `does not apply to the ${name} target ${url}` });
      }
      return { ...definition.normalise(step, common, path, context), url };
    },
  };
}
