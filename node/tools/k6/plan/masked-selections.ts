// Tells which value of a tag a threshold means, if its selector has a credential that the plan has masked.

import { hash } from "node:crypto";
import { k6OptionsOf } from "../../../plan/script-settings.ts";
import type { Plan } from "../../../plan/types.ts";

/** A value that a selector names. The plan has it as `shown`, and only a hash of the value itself. */
export interface MaskedSelection {
  readonly sha256: string;
  readonly shown: string;
}

export function maskedSelectionsOf(plan: Pick<Plan, "script">): readonly MaskedSelection[] {
  const list = k6OptionsOf(plan)["maskedSelections"];
  return Array.isArray(list) ? list : [];
}

export const selectionOf = (value: string, shown: string): MaskedSelection => ({
  sha256: hash("sha256", value),
  shown,
});

/** Returns the value as a selector shows it, or undefined if no selector has masked exactly this value. */
export function selectedAs(selections: readonly MaskedSelection[], value: string): string | undefined {
  if (selections.length === 0) return undefined;
  const wanted = hash("sha256", value);
  return selections.find(({ sha256 }) => sha256 === wanted)?.shown;
}

/** `masked` is a value that no selector means. It may have another credential in the same place, and must not be selected. */
export function keptApart(selections: readonly MaskedSelection[], masked: string): string {
  return selections.some(({ shown }) => shown === masked) ? `${masked} #2` : masked;
}
