// Helper code that lets a generator make blocking calls. The generator yields a marker, which makes its `next` block
// too. The helpers are put into the bundle.

/** Returns the helpers' declarations on one line. `$` is the name of the VU's `Support` object. */
export function generatorHelpers($: string): string {
  return `
    const ${$}marker = { line: 0 }, ${$}native = (function* () {})();
    const ${$}drive = (generator, name, value) => {
      let step = ${$}native[name].call(generator, value);
      if (step.value !== ${$}marker) return step;
      const frame = ${$}.frame();
      return frame.end((async () => {
        try {
          while (step.value === ${$}marker) {
            try { value = frame.got(await frame.wait(${$}marker.line)); name = "next"; }
            catch (error) { value = error; name = "throw"; }
            step = ${$}native[name].call(generator, value);
          }
          return frame.ret(step);
        } catch (error) { frame.fail(error); }
      })());
    };
    const ${$}withMethods = (object, call) => {
      for (const name of ["next", "return", "throw"]) object[name] = (value) => call(name, value);
      return object;
    };
    const ${$}driven = (generator) => {
      generator.${$}isDriven = true;
      return ${$}withMethods(generator, (name, value) => ${$}drive(generator, name, value));
    };
    const ${$}undriven = (otherwise) => (items) => {
      if (!items[Symbol.iterator]) return otherwise(items);
      let iterator = items[Symbol.iterator]();
      const generator = iterator;
      if (generator.${$}isDriven) iterator = ${$}withMethods({}, (name, value) => ${$}native[name].call(generator, value));
      ${forOtherIterators($)}return { [Symbol.iterator]: () => iterator };
    };`.replace(/\n\s*/g, " ");
}

/**
 * Lets `yield*` wait for an iterator that is no generator, such as the wrapper that bundlers add for older targets.
 * After the marker, the outer generator is resumed with the step for which it has waited.
 */
function forOtherIterators($: string): string {
  return `else {
    let isWaiting = false;
    iterator = ${$}withMethods({}, (name, value) => {
      if (isWaiting) {
        isWaiting = false;
        if (name === "throw") throw value;
        return value;
      }
      if (name === "return" && !generator.return) return { done: true, value };
      if (name === "throw" && !generator.throw) generator.return?.();
      const step = generator[name](value);
      isWaiting = step === ${$}r.token;
      return isWaiting ? { value: ${$}marker } : step;
    });
  }`;
}
