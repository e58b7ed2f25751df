// Reads the headers and bodies of a run's examples, which agents pass on and store as text.

import * as v from "valibot";
import { EXCHANGE, type Exchanges } from "../../common/exchange-schema.ts";
import type { Gathered } from "./stored-run.ts";

const TEXT = v.pipe(v.string(), v.parseJson(), EXCHANGE);

/** Leaves out an exchange that is damaged, so that the others can still be shown. */
export function readExchanges(texts: Gathered["exchanges"]): Exchanges {
  const read = Object.entries(texts ?? {}).map(([id, text]) => [id, v.safeParse(TEXT, text)] as const);
  return Object.fromEntries(read.flatMap(([id, { success, output }]) => (success ? [[id, output]] : []))) as Exchanges;
}
