// Gives a VU its globals, and the modules that it imports.

import { isPackageKey } from "../../../engine/javascript/package-bundle.ts";
import { packageSenderOf } from "./http/package-sender.ts";
import { BUILT_IN_MODULES, builtInModule } from "./modules.ts";
import { addGlobals } from "./modules/globals.ts";
import { addNodeGlobals, packageModule } from "./modules/packages.ts";
import { CAPTURES } from "./program/turns.ts";
import { captureContext } from "./vu/metric-context.ts";
import type { Builtins } from "./vu/vu.ts";

for (const { isCommon, load } of BUILT_IN_MODULES.map(builtInModule)) if (isCommon) load!();

export const BUILTINS: Builtins = {
  addGlobals(vu) {
    addGlobals(vu);
    if (vu.script.packages !== null) addNodeGlobals(vu);
    if (vu.script.options.keepsMetricContext) CAPTURES.set(vu, () => captureContext(vu));
  },
  senderOf: packageSenderOf,
  moduleOf(specifier, vu) {
    if (isPackageKey(specifier)) return packageModule(specifier, vu);
    const { load } = builtInModule(specifier);
    if (load === undefined) throw new Error(`The module "${specifier}" is not available.`);
    const exports = load()(vu);
    return { default: exports, ...exports };
  },
};
