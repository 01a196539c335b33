/** Prints rows as a table, with each column as wide as its longest cell. The first row is the header. */
export function printTable(rows: readonly (readonly (string | number)[])[]): void {
  const cells = rows.map((row) => row.map((cell) => (typeof cell === "number" ? formatNumber(cell) : cell)));
  const widths = cells[0].map((_, column) => Math.max(...cells.map((row) => row[column].length)));
  for (const row of cells) {
    const line = row.map((cell, column) =>
      column === 0 ? cell.padEnd(widths[0]) : cell.padStart(widths[column]),
    );
    process.stdout.write(`${line.join("  ")}\n`);
  }
}

/**
 * Formats a number with three significant digits, or as an integer if it is 100 or more. NaN (not measured)
 * becomes an empty string.
 */
function formatNumber(value: number): string {
  if (Number.isNaN(value)) return "";
  return Math.abs(value) >= 100 || Number.isInteger(value)
    ? Math.round(value).toLocaleString("en")
    : value.toPrecision(3);
}

/** Returns the middle value, or the mean of the two middle values. */
export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

/**
 * Returns the quantile for a `fraction` between 0 and 1, interpolating linearly between neighboring values.
 */
export function quantile(values: readonly number[], fraction: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  const position = (sorted.length - 1) * fraction;
  const lowerValue = sorted[Math.floor(position)];
  return lowerValue + (sorted[Math.ceil(position)] - lowerValue) * (position % 1);
}
