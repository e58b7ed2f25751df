// Recognises a locustfile by its name.

export function isLocustfile(name: string): boolean {
  return name.endsWith(".py") && !name.includes("://");
}
