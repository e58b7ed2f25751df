// Formats the data of `handleSummary()` as k6's classic text summary and as JUnit XML.

const [GREEN, RED, CYAN, FAINT, FAINT_CYAN] = ["32", "31", "36", "2", "36;2"];
const FIXED_UNITS = { s: ["s", 0.001], ms: ["ms", 1], us: ["µs", 1000] };

const truncated = (value, digits) => Number((Math.trunc(value * 10 ** digits) / 10 ** digits).toFixed(digits));

function formatBytes(bytes) {
  if (bytes < 10) return `${bytes} B`;
  const power = Math.floor(Math.log(bytes) / Math.log(1000));
  const amount = Math.round((bytes / 1000 ** power) * 10) / 10;
  return `${amount.toFixed(amount < 10 ? 1 : 0)} ${["", ..."kMGTPEZY"][power]}B`;
}

function formatTime(ms, unit) {
  if (Object.hasOwn(FIXED_UNITS, unit)) return (ms * FIXED_UNITS[unit][1]).toFixed(2) + FIXED_UNITS[unit][0];
  if (ms === 0) return "0s";
  if (ms < 0.001) return `${Math.trunc(ms * 1e6)}ns`;
  if (ms < 1) return `${truncated(ms * 1000, 2)}µs`;
  if (ms < 1000) return `${truncated(ms, 2)}ms`;
  const [hours, minutes] = [Math.trunc(ms / 3_600_000), Math.trunc(ms / 60_000)];
  const seconds = truncated((ms % 60_000) / 1000, minutes > 0 ? 0 : 2);
  return `${hours > 0 ? `${hours}h` : ""}${minutes > 0 ? `${minutes % 60}m` : ""}${seconds}s`;
}

export function humanizeValue(value, metric, timeUnit) {
  if (metric.type === "rate") return `${(Math.trunc(value * 100 * 100) / 100).toFixed(2)}%`;
  if (metric.contains === "data") return formatBytes(value);
  return metric.contains === "time" ? formatTime(value, timeUnit) : String(Number(value.toFixed(6)));
}

function groupLines(group, outerIndent, paint) {
  const indent = group.name === "" ? outerIndent : `${outerIndent}  `;
  const checks = group.checks.map(({ name, passes, fails }) => {
    if (fails === 0) return paint(`${indent}✓ ${name}`, GREEN);
    const percent = Math.floor((100 * passes) / (passes + fails));
    return paint(`${indent}✗ ${name}\n${indent} ↳  ${percent}% — ✓ ${passes} / ✗ ${fails}`, RED);
  });
  return [
    ...(group.name === "" ? [] : [`${outerIndent}█ ${group.name}\n`]),
    ...(checks.length === 0 ? [] : [...checks, ""]),
    ...group.groups.flatMap((each) => groupLines(each, indent, paint)),
  ];
}

function cellsOf(metric, { summaryTrendStats, summaryTimeUnit }) {
  const { type, values } = metric;
  const show = (key) => humanizeValue(values[key] ?? 0, metric, summaryTimeUnit);
  if (type === "trend") return summaryTrendStats.map((key) => (key === "count" ? String(values.count) : show(key)));
  if (type === "counter") return [show("count"), `${show("rate")}/s`];
  if (type === "gauge") return [show("value"), `min=${show("min")}`, `max=${show("max")}`];
  return [show("rate"), `✓ ${values.passes}`, `✗ ${values.fails}`];
}

function metricLines(metrics, options, paint) {
  const rows = Object.entries(metrics).map(([name, metric]) => {
    const [, base, tags] = /^([^{]*)(?:\{([^]*)\})?/.exec(name);
    const [indent, label] = tags === undefined ? ["", name] : ["  ", `{ ${tags} }`];
    return {
      base,
      tags: tags ?? "",
      indent,
      label,
      metric,
      isTrend: metric.type === "trend",
      cells: cellsOf(metric, options),
    };
  });
  const compare = (a, b) => Number(a > b) - Number(a < b);
  rows.sort((a, b) => a.base.localeCompare(b.base) || compare(a.tags, b.tags));
  const labelWidth = Math.max(...rows.map(({ indent, label }) => indent.length + label.length));
  const widths = { true: [], false: [] };
  for (const { isTrend, cells } of rows) {
    cells.forEach((cell, i) => (widths[isTrend][i] = Math.max(widths[isTrend][i] ?? 0, cell.length)));
  }
  return rows.map(({ indent, label, metric, isTrend, cells }) => {
    const columns = cells.map((cell, i) => {
      const padding = !isTrend && i === 1 && cells.length === 2 ? "" : " ".repeat(widths[isTrend][i] - cell.length);
      const key = isTrend ? `${options.summaryTrendStats[i]}=` : "";
      return key + paint(cell, isTrend || i === 0 ? CYAN : FAINT_CYAN) + padding;
    });
    const hasPassed = Object.values(metric.thresholds ?? {}).every(({ ok }) => ok);
    const mark = !metric.thresholds ? " " : hasPassed ? paint("✓", GREEN) : paint("✗", RED);
    const dots = paint(`${".".repeat(labelWidth - indent.length - label.length + 3)}:`, FAINT);
    return `${options.indent}  ${indent}${mark} ${label}${dots} ${columns.join(" ")}`;
  });
}

export function textSummary(data, overrides) {
  const summaryTrendStats = ["avg", "min", "med", "max", "p(90)", "p(95)"];
  const options = { indent: " ", enableColors: true, summaryTrendStats, ...data.options, ...overrides };
  const paint = (text, color) => (options.enableColors ? `\u001b[${color}m${text}\u001b[0m` : text);
  const groups = groupLines(data.root_group, `${options.indent}    `, paint);
  return [...groups, ...metricLines(data.metrics, options, paint)].join("\n");
}

const ENTITIES = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;" };
const escapeXml = (text) => String(text).replace(/[&<>"']/g, (character) => ENTITIES[character]);

export function jUnit(data, options) {
  const className = escapeXml(options?.classname || "Unnamed folder");
  let failures = 0;
  const cases = Object.entries(data.metrics).flatMap(([name, { type, values, thresholds = {} }]) =>
    Object.entries(thresholds).map(([threshold, { ok }]) => {
      const start = `    <testcase name="${escapeXml(`${name} - ${threshold}`)}" classname="${className}"`;
      if (ok) return `${start} />`;
      failures++;
      const figures = Object.entries(values).map(([key, value]) => `${key} value: ${value}`);
      return `${start}><failure message="${escapeXml(`${type} threshold failed: ${figures.join(", ")}`)}" /></testcase>`;
    }),
  );
  const counts = `tests="${cases.length}" failures="${failures}"`;
  const suite = `  <testsuite name="${escapeXml(options?.name || "k6 thresholds")}" ${counts}>`;
  return ['<?xml version="1.0"?>', `<testsuites ${counts}>`, suite, ...cases, "  </testsuite>", "</testsuites>"].join(
    "\n",
  );
}
