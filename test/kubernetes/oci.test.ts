// Tests the archive that k8s/image/oci.ts writes, as a container runtime reads it.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { CONFIG } from "../../k8s/image/build.ts";
import { writeImage } from "../../k8s/image/oci.ts";

const folder = mkdtempSync(join(tmpdir(), "loadswarm-oci-"));
after(() => rmSync(folder, { recursive: true }));

/** Builds an image with the given name and returns the annotations in its archive. */
function annotationsOf(name: string): Record<string, string> {
  const place = mkdtempSync(join(folder, "image-"));
  const [layer, archive] = [join(place, "layer"), join(place, "image.tar")];
  mkdirSync(layer);
  writeFileSync(join(layer, "file"), "");
  writeImage({ layers: [layer], config: CONFIG, name, work: join(place, "layout"), archive });
  const index = execFileSync("tar", ["-xOf", archive, "./index.json"], { encoding: "utf8" });
  return (JSON.parse(index) as { manifests: [{ annotations: Record<string, string> }] }).manifests[0].annotations;
}

describe("an image is found by the name that a kubelet asks for, and by the one that it was given", () => {
  for (const [name, full] of [
    ["loadswarm:0.1.0", "docker.io/library/loadswarm:0.1.0"],
    ["somebody/loadswarm:0.1.0", "docker.io/somebody/loadswarm:0.1.0"],
    ["registry.example.com/loadswarm:0.1.0", "registry.example.com/loadswarm:0.1.0"],
    ["localhost/loadswarm:0.1.0", "localhost/loadswarm:0.1.0"],
    ["registry:5000/tests/loadswarm:0.1.0", "registry:5000/tests/loadswarm:0.1.0"],
  ] as const) {
    it(name, () => {
      assert.deepEqual(annotationsOf(name), {
        "org.opencontainers.image.ref.name": name,
        "io.containerd.image.name": full,
      });
    });
  }
});
