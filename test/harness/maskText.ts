import { splitWithoutAddedMetrics } from "./metricNames.ts";

/**
 * Masks variable values so that output from different servers or times can be compared. The placeholders are
 * `<N>` for an integer, `<D>` for a decimal, `<H>` for a hexadecimal number, `<ADDRESS>`, `<DATE>`, `<VALUE>`
 * for machine-specific values, and `<VERSION>` for a 3.9 release in ZooKeeper's format. Placeholders in the
 * golden files are normalized in the same way. Metrics that ZooKeeper 3.9 does not have are removed.
 */
export function maskText(text: string): string {
  return splitWithoutAddedMetrics(text).map(maskLine).join("\n");
}

const versionPattern = /3\.9\.\d+-[0-9a-f]{40}, built on \d{4}-\d\d-\d\d \d\d:\d\d UTC$/;

function maskLine(line: string): string {
  if (/^(Zookeeper version: |zookeeper\.version=|zk_version\t)/.test(line))
    return line.replace(versionPattern, "<VERSION>");
  if (/^(host\.name|java\.[a-z.]+|os\.(name|arch|version)|user\.[a-z]+)=/.test(line))
    return line.replace(/=.*/, "=<VALUE>");
  return line
    .replace(/^(dataDir|dataLogDir)=.*\/version-2$/, "$1=<VALUE>/version-2")
    .replace(/(expire at ).*:$/, "$1<DATE>:")
    .replace(/\/(\d+\.\d+\.\d+\.\d+|[0-9a-f]*(:[0-9a-f]*){2,}):(\d+|<PEER_PORT>)/, "/<ADDRESS>")
    .replace(/<[A-Z]+_PORT(_\d+)?>/g, "<N>")
    .replace(/0x[0-9a-f]+/g, "<H>")
    .replace(/(?<![\w.<])-?\d+\.\d+(E-?\d+)?(?![\w.])/g, "<D>")
    .replace(/(?<![\w.<-])-?\d+(?=\b|MB)(?!\.\d)/g, "<N>");
}
