// Copies the objects of the Kustomize folders into the chart. Helm reads no file outside a chart, and Flux and npm
// leave symbolic links out of their archives.

import { parseAllDocuments } from "yaml";
import { FILES, read } from "../conventions/repository.ts";
import { STATED_VERSION, VERSION } from "./version.ts";

export const FILE = "k8s/chart/manifests.json";

const SOURCES =
  /^k8s\/(base|components|overlays\/(daemonset|deployment))\/.*\.yaml$|^k8s\/overlays\/dev\/(redis|target)\./;

export function render(): string {
  const lines = FILES.filter((file) => SOURCES.test(file) && !/\/(kustomization|plan)\.yaml$/.test(file))
    .toSorted()
    .map((file) => {
      const objects = parseAllDocuments(read(file).replace(STATED_VERSION, VERSION), { version: "1.1" });
      return `"${file.slice("k8s/".length)}": ${JSON.stringify(objects)}`;
    });
  const note = '"//": "`npm run docs` writes this file from the folders beside the chart. Edit those."';
  return `{\n${[note, ...lines].join(",\n")}\n}\n`;
}
