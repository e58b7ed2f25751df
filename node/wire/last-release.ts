// Converts runs to and from the wire form of release 0.10, so that a run of that release survives the upgrade.
//
// Its agents refuse a whole frame if a run's control has a value that they do not know. So newer runs travel in a field that
// those agents ignore.

import { ABORT_CAUSES, type RunRecord } from "../core/records.ts";
import { identifier, invalid, type Loose, message, required, text } from "./check.ts";
import { MAX_PLAN_BYTES, planHash } from "./plan-hash.ts";

/** Release 0.10 gives a run this level or the one below. */
const LAST_LEVEL = 9;
const LEVEL_KEY = /^\{"protocolLevel":([1-9]),/;
/** This is the last cause of an abort that release 0.10 knows. It stands for all later ones. */
const UNREADY = ABORT_CAUSES.indexOf("unready");
const CEILING = ABORT_CAUSES.indexOf("ceiling");
const BLIND = ABORT_CAUSES.indexOf("blind");

export function isOfLastRelease({ spec: { level } }: RunRecord): boolean {
  return level !== undefined && level <= LAST_LEVEL;
}

export function toLastRelease({ level, ...run }: Loose): Loose {
  const document = `{"protocolLevel":${level as number},${(run["document"] as string).slice(1)}`;
  const control = withCause(run, ({ cause }) => ({
    cause: Math.min(cause as number, UNREADY),
    ceiling: cause === CEILING || undefined,
    blind: cause === BLIND || undefined,
  }));
  return { ...run, document, planHash: planHash(document), control };
}

export function fromLastRelease(run: Loose): Loose {
  const sent = text(run, "document", MAX_PLAN_BYTES);
  if (planHash(sent) !== identifier(run, "planHash")) throw invalid("a plan does not match its hash");
  const [key, level] = LEVEL_KEY.exec(sent) ?? [];
  if (key === undefined) throw invalid("a plan does not begin with its protocol level");
  const document = `{${sent.slice(key.length)}`;
  const control = withCause(run, ({ ceiling, blind }) =>
    ceiling === true ? { cause: CEILING } : blind === true ? { cause: BLIND } : {},
  );
  return changed(run, { document, planHash: planHash(document), level: Number(level), control });
}

function withCause(run: Loose, causeOf: (abort: Loose) => Loose): Loose {
  const control = required(run, "control");
  const abort = message(control, "abort");
  return abort ? changed(control, { abort: changed(abort, causeOf(abort)) }) : control;
}

/** A decoded message inherits the defaults of its fields, so a copy must keep its prototype. */
function changed(wire: Loose, fields: Loose): Loose {
  return Object.assign(Object.create(Object.getPrototypeOf(wire)), wire, fields);
}
