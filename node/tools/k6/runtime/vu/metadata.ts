// Holds a VU's k6 metadata, which is attached to samples in addition to their tags.

import type { Sampler } from "../../../../engine/recording/sampler.ts";
import { pairsOf } from "../../../../metrics/samples/sample.ts";

/** The parts of a VU that its metadata is built from. */
interface Source {
  readonly id: number;
  readonly iteration: number;
  readonly tags: { readonly table: { readonly recorder: { mask(text: string): string } } } | null;
}

/** Maps a VU to its `exec.vu.metrics.metadata`. A VU only has an entry once its script has accessed that object. */
export const METADATA = new WeakMap<object, Record<string, string>>();

/** Returns the metadata as JSON, or an empty text if there is none. As in k6, the system tags `vu` and `iter` are part of it. */
export function metadataOf(vu: Source, { systemTags }: Sampler): string {
  const own = METADATA.get(vu);
  if (own === undefined && !systemTags.has("vu") && !systemTags.has("iter")) return "";
  const pairs = pairsOf({
    ...own,
    ...(systemTags.has("vu") && { vu: vu.id }),
    ...(systemTags.has("iter") && { iter: Math.max(0, vu.iteration) }),
  });
  const masked = pairs.map(([name, value]) => [name, vu.tags?.table.recorder.mask(value) ?? value]);
  return pairs.length === 0 ? "" : JSON.stringify(masked);
}
