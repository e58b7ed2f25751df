// Draws what each tool adds to p(95) as a bar, and to p(99) as a lighter one behind it.

interface Group {
  readonly title: string;
  readonly bars: readonly { readonly label: string; readonly p95Ms: number; readonly p99Ms: number }[];
}

const [WIDTH, LEFT, RIGHT, BAR, GAP, TITLE] = [790, 100, 130, 16, 5, 34];

export function chart(groups: readonly Group[]): string {
  const maxMs = Math.max(1, ...groups.flatMap(({ bars }) => bars.flatMap(({ p95Ms, p99Ms }) => [p95Ms, p99Ms])));
  const length = (ms: number): number => Math.round(Math.max(1, ((WIDTH - LEFT - RIGHT) * ms) / maxMs));
  const parts: string[] = [];
  let y = 0;
  for (const { title, bars } of groups) {
    y += TITLE;
    parts.push(`<text x="${LEFT}" y="${y - 10}" font-weight="600">${title}</text>`);
    for (const { label, p95Ms, p99Ms } of bars) {
      const bar = `x="${LEFT}" y="${y}" height="${BAR}" fill="${label === "loadswarm" ? "#1a7f64" : "#7d8b99"}"`;
      const end = LEFT + length(Math.max(p95Ms, p99Ms));
      parts.push(
        `<text x="${LEFT - 8}" y="${y + BAR - 4}" text-anchor="end">${label}</text>`,
        `<rect ${bar} width="${length(p99Ms)}" opacity="0.35"/><rect ${bar} width="${length(p95Ms)}"/>`,
        `<text x="${end + 6}" y="${y + BAR - 4}">${p95Ms.toFixed(1)} and ${p99Ms.toFixed(1)} ms</text>`,
      );
      y += BAR + GAP;
    }
  }
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${y + 30}" role="img" aria-label="milliseconds that load generators add to a target's percentiles">
<style>text { font-family: system-ui, sans-serif; font-size: 12px; fill: #24292f }</style>
<rect width="100%" height="100%" fill="#ffffff"/>
${parts.join("\n")}
<text x="${LEFT}" y="${y + 20}">milliseconds added to the target's own p(95) (dark) and p(99) (light); less is better</text>
</svg>
`;
}
