// Defines the plan's `protos` key, which names .proto files, asks for server reflection, or holds the embedded types.

import { LIMITS } from "../defaults.ts";
import { isMap } from "../syntax/is-map.ts";
import { choice, flag, leaf, list, optional, orList, readText, struct } from "../syntax/schema-kit.ts";
import { readDescriptor } from "./descriptor.ts";

const PATH = { type: "string", minLength: 1 };
const FILE = leaf(readText(1_000), PATH, "The path of a .proto file, relative to the plan.");
const FILES = list("The paths of .proto files, relative to the plan.", FILE, 1, LIMITS.protos);
const FOLDER = leaf(readText(1_000), PATH, "A folder, relative to the plan.");

const SETTINGS = struct(
  "Says where the types of the gRPC methods come from.",
  {
    files: optional(orList("The .proto files, relative to the plan or to one of `importPaths`.", FILE, FILES)),
    importPaths: optional(
      list("The folders that are searched first for imports, like `-I` of protoc.", FOLDER, 1, LIMITS.protos),
    ),
    reflect: optional(
      flag("If true, each agent asks the target for the methods that no file defines. Default: `false`."),
    ),
  },
  ({ files, importPaths, reflect }) => {
    if (files !== undefined) return [];
    if (importPaths !== undefined) return ["has importPaths, so it must have files too"];
    return reflect === true ? [] : ["must have files, or reflect: true"];
  },
);

const DESCRIPTOR = leaf(
  readDescriptor,
  { type: "object", required: ["nested"] },
  "The types from the .proto files, as `loadswarm publish` embeds them in the plan.",
);

export const PROTOS = choice(
  "The .proto files that define the plan's gRPC methods, or settings for import paths and server reflection.",
  [FILE, FILES, SETTINGS, DESCRIPTOR],
  (input) => {
    if (!isMap(input)) return Array.isArray(input) ? FILES : FILE;
    return "nested" in input ? DESCRIPTOR : SETTINGS;
  },
);
