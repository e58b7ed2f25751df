// Caches what is computed from a script's values, of which the script can generate any number.

/** Returns `compute` with a cache of its results. The cache is cleared when it has `maxSize` entries. */
export function memoized<Key, Value>(maxSize: number, compute: (key: Key) => Value): (key: Key) => Value {
  const known = new Map<Key, Value>();
  return (key) => {
    let value = known.get(key);
    if (value !== undefined) return value;
    value = compute(key);
    if (known.size >= maxSize) known.clear();
    known.set(key, value);
    return value;
  };
}
