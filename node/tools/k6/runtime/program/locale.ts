// Makes the `toLocale…` methods use the same fixed formats as k6, which does not support locales.

const pad = (value: number, width = 2): string => String(value).padStart(width, "0");
const dayOf = (date: Date): string =>
  `${pad(date.getMonth() + 1)}/${pad(date.getDate())}/${pad(date.getFullYear(), 4)}`;
const timeOf = (date: Date): string => `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;

const DATE_FORMATS: Readonly<Record<string, (date: Date) => string>> = {
  toLocaleString: (date: Date) => `${dayOf(date)}, ${timeOf(date)}`,
  toLocaleDateString: dayOf,
  toLocaleTimeString: timeOf,
};

let areDropped = false;

/** This permanently patches the thread's prototypes, so it does nothing outside a sandbox process. */
export function dropLocales(): void {
  if (areDropped || process.permission === undefined) return;
  areDropped = true;
  for (const [name, format] of Object.entries(DATE_FORMATS)) {
    Reflect.set(Date.prototype, name, function (this: Date): string {
      return Number.isNaN(this.getTime()) ? "Invalid Date" : format(this);
    });
  }
  for (const { prototype } of [Number, BigInt]) {
    Reflect.set(prototype, "toLocaleString", function (this: number): string {
      return this.toString();
    });
  }
}
