// Masks the credentials in the tags of a script's options and in its thresholds' selectors, so that both still agree.

import { selectedTags } from "../../../../metrics/series/endpoints.ts";
import type { Mask } from "../../../../plan/credentials/mask.ts";
import { maskName } from "../../../../plan/syntax/secrets.ts";
import { readTagList, tagListText } from "../../../../plan/syntax/tag-list.ts";
import { keptApart, selectionOf } from "../../plan/masked-selections.ts";
import { type Entries, OptionError } from "./values.ts";

/** Returns the options with `maskedSelections`, which the runtime needs for the tags that the code sets. @throws OptionError */
export function withMaskedTags(options: Readonly<Entries>, mask: Mask): Entries {
  const thresholds = Object.entries((options.thresholds ?? {}) as Entries);
  /** These map a tag and its masked value to the value, and each selected value to its masked form. */
  const [meant, shownOf] = [new Map<string, string>(), new Map<string, string>()];
  // The results list a scenario under the name that the script gives it.
  const maskOfTag = (name: string, value: string): string => (name === "scenario" ? value : mask(value));
  const maskedSelector = (selector: string): string => {
    const [, metric, text] = /^([^{]*)\{(.*)\}\s*$/s.exec(selector) ?? [];
    if (text === undefined) return selector;
    const list = readTagList(text);
    if (!list.ok) return `${metric}{${mask(text)}}`;
    for (const [name, value] of selectedTags(list.value.tags)) {
      const shown = maskOfTag(name, value);
      if (meant.getOrInsert(`${name}:${shown}`, value) !== value)
        throw new OptionError(
          ["thresholds"],
          `has two different selectors that both become {${name}:${shown}} when their credentials are masked; ` +
            "select by a tag without a credential, or rename the variable if it holds none",
        );
      if (name !== "scenario") shownOf.set(value, shown);
    }
    const tags = Object.entries(list.value.tags);
    if (tags.every(([name, value]) => maskOfTag(name, value) === value)) return selector;
    return `${metric}{${tagListText(tags.map(([name, value]) => [name, maskOfTag(name, value)]))}}`;
  };
  const bySelector = Map.groupBy(thresholds, ([selector]) => maskedSelector(selector));
  const lists = Array.from(bySelector, ([selector, same]) => [selector, same.flatMap(([, list]) => list)]);
  const selections = [...shownOf].flatMap(([value, shown]) => (shown === value ? [] : [selectionOf(value, shown)]));
  const maskedValue = (value: string): string => shownOf.get(value) ?? keptApart(selections, maskName(mask(value)));
  const withTags = (owner: Readonly<Entries>): Entries => {
    if (!owner.tags) return owner;
    const tags = Object.entries(owner.tags).map(([name, value]) => [
      name,
      typeof value === "string" ? maskedValue(value) : value,
    ]);
    return { ...owner, tags: Object.fromEntries(tags) };
  };
  const scenarios = Object.entries((options.scenarios ?? {}) as Record<string, Entries | null>);
  return {
    ...withTags(options),
    ...(scenarios.length > 0 && {
      scenarios: Object.fromEntries(scenarios.map(([name, one]) => [name, one && withTags(one)])),
    }),
    ...(lists.length > 0 && { thresholds: Object.fromEntries(lists) }),
    ...(selections.length > 0 && { maskedSelections: selections }),
  };
}
