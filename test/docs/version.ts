// Copies the version in package.json to the files that cannot read it: the chart, the image tags and the manual.

import { read } from "../conventions/repository.ts";

export const VERSION: string = JSON.parse(read("package.json")).version;

/** Matches the version in an image's name, in a tarball's name, in a Kustomize `newTag` and in Chart.yaml. */
export const STATED_VERSION = /(?<=\bloadswarm[:-]|\bnewTag: |^version: |^appVersion: )\d+\.\d+\.\d+/gm;

export const VERSIONED_FILES = [
  "Dockerfile",
  "README.md",
  "docs/node-pool.md",
  "docs/install.md",
  "docs/kubernetes.md",
  "k8s/chart/Chart.yaml",
  "k8s/components/pod/pod.yaml",
  "k8s/overlays/dev/target.yaml",
].map((file) => ({ FILE: file, render: () => read(file).replace(STATED_VERSION, VERSION) }));
