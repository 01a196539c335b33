import { getAdvantageRange, getMedianAdvantage, type Measurement } from "./measurements.ts";

export interface ChartRow {
  readonly label: string;
  readonly measurement: Measurement;
}

const plotWidth = 340;
/** An upper estimate of the mean character width, because the viewer chooses the font. */
const characterWidth = 7;
const plotTop = 64;
const rowHeight = 28;
/** The axis ends at a factor of 2 to this power. */
const maxExponent = 5;
const colors = { better: "#2166ac", worse: "#c4560c", text: "#1f2328", grid: "#d8dee4" };

function renderText(x: number, y: number, anchor: string, text: string, attributes = ""): string {
  const escaped = text.replaceAll("`", "").replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  return `<text x="${x}" y="${y}" text-anchor="${anchor}"${attributes}>${escaped}</text>`;
}

function formatFactor(advantage: number): string {
  const factor = Math.max(advantage, 1 / advantage);
  return `${factor.toFixed(factor < 1.1 ? 2 : 1)}×`;
}

/** Renders the factor between the servers as SVG bars on a logarithmic axis, with whiskers for the spread. */
export function renderChart(rows: readonly ChartRow[]): string {
  const plotLeft = 32 + characterWidth * Math.max(40, ...rows.map(({ label }) => label.length));
  const width = plotLeft + plotWidth + 80;
  const exponents = rows.flatMap(({ measurement }) => getAdvantageRange(measurement)).map(Math.log2);
  const low = Math.max(-maxExponent, Math.floor(Math.min(-1, ...exponents)));
  const high = Math.min(maxExponent, Math.ceil(Math.max(1, ...exponents)));
  const getX = (advantage: number): number => {
    const exponent = Math.min(high, Math.max(low, Math.log2(advantage)));
    return Math.round(plotLeft + ((exponent - low) / (high - low)) * plotWidth);
  };
  const [origin, plotBottom] = [getX(1), plotTop + rows.length * rowHeight];
  const height = plotBottom + 36;
  const axis = Array.from({ length: high - low + 1 }, (_, i) => low + i).flatMap((exponent) => {
    const x = getX(2 ** exponent);
    return [
      `<path d="M${x} ${plotTop}V${plotBottom}" stroke="${exponent === 0 ? colors.text : colors.grid}"/>`,
      renderText(x, plotBottom + 20, "middle", `${2 ** Math.abs(exponent)}×`),
    ];
  });
  const bars = rows.flatMap(({ label, measurement }, i) => {
    const y = plotTop + (i + 0.5) * rowHeight;
    const advantage = getMedianAdvantage(measurement);
    const [x, minX, maxX] = [advantage, ...getAdvantageRange(measurement)].map(getX);
    const color = advantage < 1 ? colors.worse : colors.better;
    return [
      renderText(plotLeft - 16, y + 4, "end", label),
      `<path d="M${origin} ${y}H${x}" stroke="${color}" stroke-width="16" stroke-opacity="0.75"/>`,
      `<path d="M${minX} ${y - 4}v8m0-4H${maxX}m0-4v8" stroke="${colors.text}" fill="none"/>`,
      renderText(width - 16, y + 4, "end", formatFactor(advantage), ` fill="${color}" font-weight="bold"`),
    ];
  });
  const title = "Factor between Zabra and ZooKeeper: medians, and the extremes of all rounds";
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`,
    `  role="img" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="${colors.text}">`,
    `<title>${title}</title>`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    renderText(16, 26, "start", title, ' font-size="15" font-weight="bold"'),
    renderText(origin - 8, plotTop - 10, "end", "← ZooKeeper is better", ` fill="${colors.worse}"`),
    renderText(origin + 8, plotTop - 10, "start", "Zabra is better →", ` fill="${colors.better}"`),
    ...axis,
    ...bars,
    "</svg>\n",
  ].join("\n");
}
