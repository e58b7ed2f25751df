// Draws a dashboard's query results in the browser, with Grafana's grid layout and with graphs by uPlot.

const { uPlot, grafana, DASHBOARD } = globalThis;
const TICKS_S = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10];
const AXIS = {
  stroke: "#52545c",
  grid: { stroke: "#e4e5e8", width: 1 },
  ticks: { stroke: "#d0d1d6", width: 1, size: 4 },
  font: "11px Liberation Sans, DejaVu Sans",
};

const text = (unit, value) => grafana.formattedValueToString(grafana.getValueFormat(unit)(value));

function element(parent, tag, className, content = "") {
  const made = document.createElement(tag);
  made.className = className;
  made.textContent = content;
  parent.append(made);
  return made;
}

function header() {
  const { title, variables, links, marks } = DASHBOARD;
  const top = element(document.body, "header", "");
  element(
    element(top, "h1", "", title),
    "small",
    "",
    "An imitation drew this picture. It is not a screenshot of Grafana.",
  );
  const controls = element(top, "p", "");
  for (const [label, value] of variables) {
    const control = element(controls, "span", "control");
    element(control, "b", "", label);
    control.append(value);
  }
  for (const link of links) element(controls, "span", "control link", link);
  const switches = element(top, "p", "");
  for (const { name } of marks) element(element(switches, "span", "control", name), "span", "switch");
}

/** Returns a uPlot hook that draws the threshold lines and the annotation marks. */
function overlays(limits) {
  return (u) => {
    const { ctx, bbox } = u;
    ctx.save();
    ctx.beginPath();
    ctx.rect(bbox.left - 6, bbox.top - 12, bbox.width + 12, bbox.height + 12);
    ctx.clip();
    ctx.lineWidth = 1;
    for (const { colour, spans } of DASHBOARD.marks) {
      ctx.strokeStyle = ctx.fillStyle = colour;
      for (const span of spans) {
        const [left, right] = span.map((time) => Math.round(u.valToPos(time, "x", true)) + 0.5);
        ctx.setLineDash([5, 5]);
        for (const x of new Set([left, right])) line(ctx, x, bbox.top, x, bbox.top + bbox.height);
        ctx.globalAlpha = 0.1;
        ctx.fillRect(left, bbox.top, right - left, bbox.height);
        ctx.globalAlpha = 1;
      }
    }
    ctx.lineWidth = 1.5;
    ctx.setLineDash([7, 4]);
    for (const { value, color } of limits) {
      const y = u.valToPos(value, "y", true);
      if (value === null || y < bbox.top) continue;
      ctx.strokeStyle = color;
      line(ctx, bbox.left, y, bbox.left + bbox.width, y);
    }
    ctx.restore();
  };
}

function line(ctx, fromX, fromY, toX, toY) {
  ctx.beginPath();
  ctx.moveTo(fromX, fromY);
  ctx.lineTo(toX, toY);
  ctx.stroke();
}

const clock = (seconds) => new Date(seconds * 1000).toISOString().slice(11, 19);
const xAxis = () => ({
  ...AXIS,
  incrs: [5, 10, 15, 30, 60, 120, 300, 600],
  space: 70,
  size: 22,
  gap: 2,
  values: (_, ticks) => ticks.map(clock),
});
/** Axis ticks for bytes are powers of two. */
const BINARY = Array.from({ length: 24 }, (_, i) => 2 ** (i + 10));
const yAxis = (unit) => ({
  ...AXIS,
  ...(unit === "bytes" && { incrs: BINARY }),
  ...(unit === "locale" && { incrs: [0.01, 0.02, 0.05, 0.1, 0.2, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 1e4, 1e5] }),
  size: (_, labels) => 12 + 6.5 * Math.max(0, ...(labels ?? []).map(({ length }) => length)),
  gap: 3,
  values: (_, ticks) => ticks.map((tick) => text(unit, tick)),
});
const timeRange = () => [DASHBOARD.fromS, DASHBOARD.toS];
const common = (plot) => ({
  width: plot.clientWidth,
  height: plot.clientHeight,
  padding: [12, 30, 0, 0],
  legend: { show: false },
  cursor: { show: false },
});

/** Adds to each line all the lines below it. Gaps add nothing. */
function stack(lines) {
  const sums = new Array(lines[0].length).fill(0);
  return lines.map((values) => values.map((value, i) => (value === null ? null : (sums[i] += value))));
}

function graph(body, { panel, lines }) {
  const { unit, min, max, thresholds, custom } = panel.fieldConfig.defaults;
  const plot = element(body, "div", "plot");
  legend(body, panel.options.legend, lines);
  const times = [...new Set(lines.flatMap(({ points }) => points.map(([time]) => time)))].sort((a, b) => a - b);
  const values = lines.map(({ points }) => new Map(points)).map((at) => times.map((time) => at.get(time) ?? null));
  const isStacked = custom.stacking?.mode === "normal";
  const drawn = isStacked ? stack(values) : values;
  const series = lines.map(({ colour, style }) => ({
    stroke: colour,
    width: 1.5,
    dash: style.lineStyle?.dash,
    fill: `color-mix(in srgb, ${colour} ${style.fillOpacity}%, transparent)`,
    points: { show: false },
    ...(custom.lineInterpolation === "stepAfter" && { paths: uPlot.paths.stepped({ align: 1 }) }),
  }));
  const highest = max ?? (1.08 * Math.max(custom.axisSoftMax ?? 0, ...drawn.flat()) || 1);
  new uPlot(
    {
      ...common(plot),
      scales: {
        x: { time: false, range: timeRange },
        y: { range: () => [min ?? Math.min(0, ...drawn.flat()), highest] },
      },
      axes: [xAxis(), yAxis(unit)],
      series: [{}, ...series],
      bands: isStacked ? lines.slice(1).map((_, i) => ({ series: [i + 2, i + 1] })) : [],
      hooks: { draw: [overlays(thresholds.steps)] },
    },
    [times, ...drawn],
    plot,
  );
}

function legend(body, { displayMode, placement, calcs }, lines) {
  const label = (parent, { colour, name }) => {
    element(parent, "i", "").style.background = colour;
    parent.append(name);
  };
  body.classList.add(placement);
  if (displayMode === "list") {
    const list = element(body, "p", "list");
    for (const one of lines) {
      const name = [one.name, ...calcs.map((calc, i) => `${calc}: ${one.calcs[i]}`)].join(" · ");
      label(element(list, "span", ""), { ...one, name });
    }
    return;
  }
  const table = element(body, "table", "legend");
  const head = element(table, "tr", "");
  for (const name of ["", ...calcs]) element(head, "th", "number", name);
  for (const one of lines) {
    const row = element(table, "tr", "");
    label(element(row, "td", ""), one);
    for (const value of one.calcs) element(row, "td", "number", value);
  }
}

/** Draws a heatmap in which buckets with more requests are darker. */
function heatmap(body, { panel, cells }) {
  const plot = element(body, "div", "plot");
  const [first, second] = new Set(cells.map(({ time }) => time));
  const step = second - first;
  const filled = cells.filter(({ time, low, count }) => time - step >= DASHBOARD.fromS && low > 0 && count > 0);
  const peak = Math.max(...filled.map(({ count }) => count));
  const range = [Math.min(...filled.map(({ low }) => low)), Math.max(...filled.map(({ high }) => high))];
  const draw = (u) => {
    for (const { time, low, high, count } of filled) {
      const [x, y] = [u.valToPos(time - step, "x", true), u.valToPos(high, "y", true)];
      u.ctx.fillStyle = `hsl(${38 - 24 * (count / peak)}, 95%, ${88 - 58 * Math.sqrt(count / peak)}%)`;
      u.ctx.fillRect(
        Math.ceil(x),
        Math.ceil(y),
        Math.ceil(u.valToPos(time, "x", true) - x),
        Math.ceil(u.valToPos(low, "y", true) - y),
      );
    }
  };
  const unit = panel.fieldConfig.defaults.unit;
  new uPlot(
    {
      ...common(plot),
      scales: { x: { time: false, range: timeRange }, y: { distr: 3, range } },
      axes: [
        xAxis(),
        {
          ...yAxis(unit),
          splits: () => TICKS_S.filter((tick) => tick >= range[0] && tick <= range[1]),
          filter: (_, ticks) => ticks,
        },
      ],
      series: [{}, { show: false }],
      hooks: { drawAxes: [draw], draw: [overlays([])] },
    },
    [timeRange(), [null, null]],
    plot,
  );
}

function number(body, { stat }) {
  element(body, "div", "big", stat.text).style.color = stat.colour;
}

function table(body, { columns }) {
  const made = element(body, "table", "rows");
  const head = element(made, "tr", "");
  for (const { name, isNumber } of columns) element(head, "th", isNumber ? "number" : "", name);
  for (const i of columns[0].texts.keys()) {
    const row = element(made, "tr", "");
    for (const { isNumber, texts, colours } of columns)
      element(row, "td", isNumber ? "number" : "", texts[i]).style.color = colours[i] ?? "";
  }
}

const DRAW = { timeseries: graph, heatmap, stat: number, table };

function panels() {
  const grid = element(document.body, "main", "");
  for (const data of DASHBOARD.panels) {
    const { type, title, gridPos, fieldConfig, collapsed, panels: inside } = data.panel;
    const box = element(grid, "section", type);
    box.style.gridArea = `span ${gridPos.h} / ${gridPos.x + 1} / auto / span ${gridPos.w}`;
    element(box, "h2", "", collapsed ? `› ${title} (${inside.length} panels)` : title);
    if (type === "row") continue;
    const body = element(box, "div", "body");
    const isEmpty = (data.lines ?? data.cells ?? data.columns)?.length === 0;
    if (isEmpty) element(body, "p", "empty", fieldConfig.defaults.noValue ?? "No data");
    else DRAW[type](body, data);
  }
}

header();
panels();
