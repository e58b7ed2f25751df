// Lets the queries of native histograms fall back to classic ones, which scraping and many managed receivers give.
// VictoriaMetrics stores a native histogram like a classic one, but with the label `vmrange` in place of `le`.

/** Matches `histogram_quantile(Q, sum by(LABELS) (rate(NAME…)))`, in which `by` is optional. */
const QUANTILE =
  /histogram_quantile\(([\d.]+), sum(?: by\(([^)]*)\) )?\((rate|increase)\(([\w${}]+?)((?:\{\w+=|\[)(?:[^()]|\(\))*)\)\)\)/g;

/** Throws if a quantile has another form, because its panel would stay empty with classic histograms. */
export function withClassicQuantiles(expr: string): string {
  if (expr.replace(QUANTILE, "").includes("histogram_quantile"))
    throw new Error(`no classic form is known for ${expr}`);
  return expr.replace(QUANTILE, (native, q, labels, change, name, rest) => {
    const grouping = labels === undefined ? "le, vmrange" : `${labels}, le, vmrange`;
    return `(${native} or histogram_quantile(${q}, sum by(${grouping}) (${change}(${name}_bucket${rest}))))`;
  });
}
