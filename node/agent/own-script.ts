// Recognises the run of the k6 script of `agent --publish`, although another release may have compiled that script.
//
// The id of that run follows from the script's sources, so it survives an upgrade. No permit covers the code in a peer's
// record of the run, so the agent executes the code that it has compiled itself.

import type { RunSpec } from "../core/records.ts";
import { keyedId } from "../core/runs/runs.ts";
import { withoutCode } from "../plan/script-settings.ts";
import type { BlobRef } from "../plan/types.ts";
import { keyAtStart, keyHash } from "./permission.ts";

/** Returns the agent's own compiled script if the run is that of its `--publish`, and otherwise null. */
export type OwnCodeFor = (run: Pick<RunSpec, "id" | "document">) => BlobRef | null;

export function ownCodeOf(planAtStart: string | null): OwnCodeFor {
  if (planAtStart === null) return () => null;
  const { code = null, rest } = withoutCode(planAtStart);
  const ownId = keyedId(JSON.parse(planAtStart).name, keyHash(keyAtStart(planAtStart)));
  return ({ id, document }) => (id === ownId && withoutCode(document).rest === rest ? code : null);
}
