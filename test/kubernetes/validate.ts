// Validates an object against the API server's schema. Unknown fields are errors, as with fieldValidation=Strict.
// The package `kubernetes-models` would not do: it is 20 MB, and accepts misspelt fields.

import { readFileSync } from "node:fs";
import { type Fields, type Manifest, nameOf } from "./manifest.ts";
import type { Schema, Schemas } from "./schema.ts";

const SCHEMAS = JSON.parse(readFileSync(new URL("schema.json", import.meta.url), "utf8")) as Schemas;

const QUANTITY = "io.k8s.apimachinery.pkg.api.resource.Quantity";
const QUANTITY_TEXT = /^[+-]?(\d+(\.\d*)?|\.\d+)(m|[kMGTPE]i?|[eE][+-]?\d+)?$/;

/**
 * These kinds come from CustomResourceDefinitions. Their schemas follow github.com/prometheus-operator, for the fields
 * that we use.
 */
const CUSTOM: Readonly<Record<string, Schema>> = {
  "monitoring.coreos.com/v1/PodMonitor": {
    type: "object",
    required: ["spec"],
    properties: {
      apiVersion: { type: "string" },
      kind: { type: "string" },
      metadata: { $ref: "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta" },
      spec: {
        type: "object",
        required: ["selector"],
        properties: {
          selector: { $ref: "io.k8s.apimachinery.pkg.apis.meta.v1.LabelSelector" },
          podMetricsEndpoints: {
            type: "array",
            items: {
              type: "object",
              properties: { port: { type: "string" }, path: { type: "string" }, interval: { type: "string" } },
            },
          },
        },
      },
    },
  },
};

/** Returns every error of an object, each with its path. */
export function errorsOf(object: Manifest): string[] {
  const kind = `${object.apiVersion}/${object.kind}`;
  const definition = SCHEMAS.kinds[kind];
  const schema = definition === undefined ? CUSTOM[kind] : { $ref: definition };
  if (schema === undefined) return [`${nameOf(object)}: there is no ${kind}`];
  const errors: string[] = [];
  check(object, schema, nameOf(object), errors);
  return errors;
}

function check(value: unknown, schema: Schema, path: string, errors: string[]): void {
  if (schema.$ref === QUANTITY) {
    if (!QUANTITY_TEXT.test(String(value))) errors.push(`${path}: ${JSON.stringify(value)} is no quantity`);
    return;
  }
  if (schema.$ref !== undefined) return check(value, SCHEMAS.definitions[schema.$ref]!, path, errors);
  const wanted = schema.format === "int-or-string" ? "int-or-string" : (schema.type ?? "object");
  if (!isOf(wanted, value)) {
    errors.push(`${path}: ${JSON.stringify(value)} is no ${wanted}`);
    return;
  }
  if (Array.isArray(value)) {
    for (const [i, item] of value.entries()) check(item, schema.items!, `${path}[${i}]`, errors);
  } else if (typeof value === "object") checkObject(value as Fields, schema, path, errors);
}

function checkObject(value: Fields, schema: Schema, path: string, errors: string[]): void {
  for (const name of schema.required ?? []) if (!(name in value)) errors.push(`${path}.${name}: is missing`);
  for (const [name, each] of Object.entries(value)) {
    const of = schema.properties?.[name] ?? schema.additionalProperties;
    if (of === undefined) errors.push(`${path}.${name}: there is no such field`);
    else check(each, of, `${path}.${name}`, errors);
  }
}

function isOf(type: string, value: unknown): boolean {
  switch (type) {
    case "int-or-string":
      return Number.isInteger(value) || typeof value === "string";
    case "integer":
      return Number.isInteger(value);
    case "array":
      return Array.isArray(value);
    case "object":
      return typeof value === "object" && value !== null && !Array.isArray(value);
    default:
      return typeof value === type;
  }
}
