// Connects components to the state of the browser: the address, the title, the colour scheme and the tab's storage.

import { useEffect, useState } from "preact/hooks";
import { orElse } from "../../common/or-else.ts";

/** Returns the link to a view. The route is in the URL fragment, so that the agent serves one page for all views. */
export function linkTo(...parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}

export function useRoute(): string[] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const changed = () => setHash(location.hash);
    addEventListener("hashchange", changed);
    changed();
    return () => removeEventListener("hashchange", changed);
  }, []);
  return orElse(() => hash.split("/").slice(1).map(decodeURIComponent), []);
}

export function useTitle(title: string): void {
  useEffect(() => void (document.title = `${title} · loadswarm`), [title]);
}

type Place = "sessionStorage" | "localStorage";

export function readStored<T>(key: string, initial: T, place: Place = "sessionStorage"): T {
  return orElse(() => JSON.parse(window[place].getItem(`loadswarm.${key}`) ?? "null") ?? initial, initial);
}

export function writeStored(key: string, value: unknown, place: Place = "sessionStorage"): void {
  try {
    // If the new value does not fit, the old one must not come back after a reload.
    window[place].removeItem(`loadswarm.${key}`);
    window[place].setItem(`loadswarm.${key}`, JSON.stringify(value));
  } catch {
    // Storage is unavailable or full, so the value does not survive a reload.
  }
}

/** Like `useState`, but the value survives a reload, unless the browser forbids storage. */
export function useStored<T>(key: string, initial: T, place?: Place) {
  const [value, setValue] = useState<T>(() => readStored(key, initial, place));
  const store = (next: T): void => {
    setValue(next);
    writeStored(key, next, place);
  };
  return [value, store] as const;
}

/** Returns whether the theme is dark, and a function that toggles it. The default is the system's colour scheme. */
export function useTheme(): [isDark: boolean, toggle: () => void] {
  const [chosen, choose] = useStored("theme", "system", "localStorage");
  const [system] = useState(() => matchMedia("(prefers-color-scheme: dark)"));
  const [isSystemDark, setSystemDark] = useState(system.matches);
  useEffect(() => system.addEventListener("change", () => setSystemDark(system.matches)), []);
  const isDark = chosen === "system" ? isSystemDark : chosen === "dark";
  document.documentElement.dataset["theme"] = isDark ? "dark" : "light";
  return [isDark, () => choose(isDark !== isSystemDark ? "system" : isDark ? "light" : "dark")];
}
