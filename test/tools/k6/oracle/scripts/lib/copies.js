// Copies values in the ways of general libraries, in which a compiler cannot tell what is copied.

const { keys, create, getPrototypeOf, prototype } = Object;

function byTag(value) {
  if (prototype.toString.call(value) !== "[object Object]") return value;
  const copy = create(getPrototypeOf(value));
  for (const key of keys(value)) if (copy[key] !== value[key]) copy[key] = byTag(value[key]);
  return copy;
}

function byConstructor(value) {
  if (value === null || typeof value !== "object" || value.constructor !== Object) return value;
  return Object.fromEntries(keys(value).map((key) => [key, byConstructor(value[key])]));
}

export const library = new Map(Object.entries({ byTag, byConstructor }));

export const { entries } = Object;

export const helpers = { spread: (value) => ({ ...value }) };

export class Tools {
  assigned(value) {
    return Object.assign({}, value);
  }
}
